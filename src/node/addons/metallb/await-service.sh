#!/bin/bash
# Waits until this node reaches a Service. Arguments: its address, its port, and a timeout in seconds.
# shellcheck shell=bash disable=SC2016 # the inner shell expands them
until timeout 2 bash -c ': < "/dev/tcp/$0/$1"' "$1" "$2"; do
  [ "$SECONDS" -lt "$3" ] || { echo "cannot reach $1:$2 after $3 s, and going on without it"; exit 0; }
  sleep 1
done
