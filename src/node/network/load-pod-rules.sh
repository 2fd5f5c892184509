#!/bin/sh
# Written by quorate. Chained CNI plugin: loads the retry rules into a new pod, and they end with its network namespace.
set -eu

in_pod() { nsenter "--net=$CNI_NETNS" "$@"; }

# The rules turn conntrack on in the pod. With the usual 120 s, closed connections could fill a busy pod's table.
load() { in_pod sysctl -qw net.netfilter.nf_conntrack_tcp_timeout_time_wait=5 && in_pod nft -f "$RULES_PATH"; }

case $CNI_COMMAND in
  ADD)
    # The pod works without the rules, so it must start. Standard error goes to containerd's log.
    load >&2 || echo "${0##*/}: the pod starts without retry rules: ${CNI_ARGS:-}" >&2
    jq .prevResult
    ;;
  VERSION) echo '{ "cniVersion": "1.1.0", "supportedVersions": ["0.3.0", "0.3.1", "0.4.0", "1.0.0", "1.1.0"] }' ;;
esac
