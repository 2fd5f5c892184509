#!/bin/sh
# Prints the process id of this machine's API server and the value of the flag $1, or nothing if none runs.
# Programs of workloads may have the same name, but not the machine's network.
pid=$(pgrep -o -x kube-apiserver --ns 1 --nslist net)
case $? in 0) ;; 1) exit 0 ;; *) exit 1 ;; esac
echo "$pid $(tr '\0' '\n' 2>/dev/null < "/proc/$pid/cmdline" | sed -n "s/^--$1=//p" | tail -n 1)"
