#!/bin/bash
# name: probe-kubelet-port
# Connects and waits for a response: the kubelet replies to plain HTTP with an error. Arguments: address, port.
# shellcheck shell=bash
exec 3<> "/dev/tcp/$1/$2" || exit
echo connected
printf 'GET / HTTP/1.0\r\n\r\n' >&3
read -r <&3
exit 0
