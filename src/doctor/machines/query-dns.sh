#!/bin/bash
# name: query-dns
# shellcheck shell=bash
# Sends a query to the DNS server $1, and prints `responds` or `silent`. A bare host has no dig, but it has bash.
# The A record of localhost (RFC 1035, 4.1): a server can respond to it without the internet.
query='\x71\x75\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00\x09localhost\x00\x00\x01\x00\x01'
for _ in 1 2 3; do
  # A response starts with the query's ID.
  if { printf '%b' "$query" >&0 && read -r -n 1 -t $((1 * TIME_FACTOR)) id; } <> "/dev/udp/$1/53" && [ "$id" = q ]; then
    echo responds
    exit
  fi
done
echo silent
