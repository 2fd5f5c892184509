#!/bin/sh
# Written by quorate. Closes TCP connections to a lost node and its pods, also those that go through a Service.
# Arguments: SCOPE UPTIME NETWORK... A connection stays open if it has received a packet since that uptime of this
# machine. SCOPE is `api-server`, `idle-api-server` (without connections that have unacknowledged data), or `all`,
# which adds the connections of pods.
export CONTAINERD_SUPPRESS_DEPRECATION_WARNINGS=true
scope=$1 since=$2
shift 2

# Cilium translates the Service addresses of pods in its own table. Without Cilium, no container matches.
cilium_connections() {
  agents=$(ctr -n k8s.io containers list -q "$CILIUM_AGENT_FILTER")
  [ -n "$agents" ] || return 0
  for agent in $agents; do
    timeout $((20 * TIME_FACTOR)) ctr -n k8s.io tasks exec --exec-id "connections-$$" "$agent" cilium-dbg bpf ct list 2> /dev/null && return
  done
  echo "Cilium's agent does not run, so the connections of pods through Services stay open" >&2
}

# A namespace starts with the uptime, because ss counts the idle time of a socket back from that moment.
describe() {
  conntrack -L -p tcp --dst-nat 2> /dev/null || echo 'conntrack failed, so connections through Services stay open' >&2
  echo "netns /proc/$$/ns/net $(cat /proc/uptime)"
  ss -HOtnip state synchronized "not sport = :$API_SERVER_PORT" | grep -F '(("kube-apiserver",'
  [ "$scope" = all ] || return 0
  cilium_connections
  for netns in /run/netns/cni-*; do
    read -r uptime < /proc/uptime
    echo "netns $netns $uptime"
    nsenter "--net=$netns" sh -c 'conntrack -L -p tcp --src-nat && ss -HOtni state synchronized' 2> /dev/null ||
      [ ! -e "$netns" ] || echo "cannot list the sockets of $netns, so they stay open" >&2
  done
}

# Several nodes can be lost at once, and each description takes memory.
exec 9> "$CLOSE_LOCK_PATH" && flock 9
dead=$(describe | jq -nRr --arg scope "$scope" --argjson since "$since" --arg networks "$*" --argjson ownPorts "$OWN_PORTS" "$DEAD_SOCKETS_JQ") || exit
# ss prints each socket that it has closed. It closes none on a kernel without CONFIG_INET_DIAG_DESTROY.
closed=$(printf '%s\n' "$dead" | while read -r netns filter; do
  [ -z "$netns" ] || nsenter "--net=$netns" ss -HKtn state synchronized "$filter"
done | grep -c .)
echo "closed $closed of $(printf '%s\n' "$dead" | grep -o src | grep -c .) connections ($scope)"
