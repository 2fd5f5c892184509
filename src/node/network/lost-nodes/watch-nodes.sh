#!/bin/bash
# shellcheck shell=bash
# shellcheck disable=SC2004 # quorate defines a constant only where a dollar sign marks it
# Written by quorate. Probes the other nodes, and closes this node's connections to the pods of one that is lost.
# The API supplies the list of nodes. The probes decide, so connections also end while the API is down.
export LC_ALL=C

# By the node's name. `misses`: probes in a row without a response. `since`: this machine's uptime at the first miss.
declare -A address=() networks=() state=() boot=() has_responded=() misses=() since=() awaited=()
turn=0

# Not with kubectl: each start costs ten times the CPU, and watches end most often when a cluster is short of it.
follow_api() {
  while :; do
    if [ -e "$CLIENT_CERTIFICATE_PATH" ] && server=$(sed -n 's/^ *server: *//p' "$KUBELET_CONF_PATH"); then
      curl -fsSN --noproxy '*' --connect-timeout $((10 * TIME_FACTOR)) --keepalive-time 5 --cacert "$CA_PATH" \
        --cert "$CLIENT_CERTIFICATE_PATH" "$server/api/v1/nodes?watch=1&resourceVersion=0" |
        jq -nr --unbuffered --arg own "$OWN_NODE" "$NODE_EVENTS_JQ"
    fi
    sleep 5
  done
}

# round NAME...: prints `responds NAME` for each node that accepts or refuses a connection, and then `tick`.
# A refusal counts, because a node whose kubelet or kube-proxy is down still runs its pods.
round() {
  for name; do
    { : 3<> "/dev/tcp/${address[$name]}/$PROBE_PORT" && echo accepted; } 2>&1 |
      { read -r result && [[ $result == accepted || $result == *refused ]] && echo "responds $name"; } &
  done
  sleep $((1 * TIME_FACTOR))
  # shellcheck disable=SC2046 # a list
  kill $(jobs -pr) 2> /dev/null
  echo tick
}

# Probes each node that has just missed a probe, and a few others in turn, so a large cluster costs no more.
start_round() {
  local names=("${!address[@]}") name n
  awaited=()
  for ((n = 0; n < $PROBES_PER_ROUND && n < ${#names[@]}; n++)); do awaited[${names[turn++ % ${#names[@]}]}]=1; done
  for name in "${!misses[@]}"; do
    if [[ -v address[$name] ]] && ((${misses[$name]} < $MISSES_FOR_PODS)); then awaited[$name]=1; fi
  done
  round "${!awaited[@]}" >&"$events" &
}

# close SCOPE UPTIME NAME WHY: closes the connections that have received nothing since that uptime.
close() {
  [[ $1 != all || $CLOSES_FOR_PODS == yes ]] || set -- api-server "${@:2}"
  [[ $1 == all || $HAS_API_SERVER == yes ]] || return 0
  # shellcheck disable=SC2086 # a list
  { echo "$3 $4: $("$CLOSE_CONNECTIONS_PATH" "$1" "$2" ${networks[$3]})"; } &
}

count_miss() {
  # A firewall may block the probe's port. Without an earlier response, only the API can say that the node is gone.
  [[ -v address[$1] && (-v has_responded[$1] || ${state[$1]} == Unknown) ]] || return 0
  [[ -v misses[$1] ]] || since[$1]=$now
  misses[$1]=$((${misses[$1]:-0} + 1))
  case ${misses[$1]} in
    "$MISSES_FOR_API_SERVER") close idle-api-server "${since[$1]}" "$1" 'does not respond' ;;
    "$MISSES_FOR_PODS") close all "${since[$1]}" "$1" "has missed $MISSES_FOR_PODS probes" ;;
  esac
}

# see_node NAME STATE BOOT_ID ADDRESS NETWORK...
see_node() {
  local name=$1 former_state=${state[$1]:-$2} former_boot=${boot[$1]:-$3}
  state[$name]=$2 boot[$name]=$3 address[$name]=$4 networks[$name]=${*:4}
  # A node that is back within seconds has forgotten its connections, and never tells a peer that only waits.
  if [[ $3 != "$former_boot" && -v since[$name] ]]; then close all "${since[$name]}" "$name" 'has booted again'; fi
  [[ $2 != "$former_state" ]] || return 0
  case $2 in
    fenced) close all $((now - 1)) "$name" 'is fenced' ;;
    # The node's kernel may respond while its pods hang. A webhook that still works responds within 10 s.
    False | Unknown) close api-server $((now - 10)) "$name" 'is not Ready' ;;
  esac
  # In a large cluster, the API can notice a dead node before that node's turn comes.
  if [[ $2 == Unknown && ! -v misses[$name] ]]; then misses[$name]=$MISSES_OF_UNKNOWN since[$name]=$now; fi
}

forget_node() {
  if [[ -v misses[$1] ]]; then close all "${since[$1]}" "$1" 'is deleted'; fi
  unset "address[$1]" "networks[$1]" "state[$1]" "boot[$1]" "has_responded[$1]" "misses[$1]" "since[$1]"
}

# One pipe carries the API's events and the results of the probes.
exec {events}<> <(:)
follow_api >&"$events" &
start_round
while read -r -u "$events" event name rest; do
  IFS=. read -r now _ < /proc/uptime
  # shellcheck disable=SC2086 # a list
  case $event in
    # A node that was deleted between two watches must not stay: another node can get its pod network.
    listing) address=() ;;
    ADDED | MODIFIED) see_node "$name" $rest ;;
    DELETED) forget_node "$name" ;;
    responds) has_responded[$name]=1 && unset "misses[$name]" "awaited[$name]" ;;
    tick)
      for name in "${!awaited[@]}"; do count_miss "$name"; done
      start_round
      ;;
  esac
done
