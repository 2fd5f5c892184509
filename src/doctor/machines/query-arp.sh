#!/bin/bash
# name: query-arp
# shellcheck shell=bash
# Prints `responds` if a device on this machine's link has the address $1, `silent` if none has, or nothing if unknown.
# A datagram to the discard port makes the kernel send ARP requests. It takes 8 s to give up a stale entry.
echo > "/dev/udp/$1/9" || exit
for _ in {1..50}; do
  case $(ip -4 neigh show "$1") in
    *REACHABLE*) exec echo responds ;;
    *FAILED*) exec echo silent ;;
    '') exit ;;
  esac
  sleep 0.2
done
