# shellcheck shell=sh
# Prints `NETNS NETWORK NAMESPACE/POD` for each running pod. libcni records a pod once all its plugins have run.
attached_pods() {
  # A power cut leaves the records of former pods, some of them cut short.
  mounted=$(grep -o '/run/netns/cni-[^ ]*' /proc/mounts) || return 0
  records=$(grep -rhF --include='*-eth0' "$mounted" /var/lib/cni/results) || [ -d /var/lib/cni/results ] || return
  printf '%s\n' "$records" | jq -Rr 'fromjson? | (.cniArgs | map({(.[0]): .[1]}) | add) as $pod |
    "\(.netns) \(.networkName) \($pod.K8S_POD_NAMESPACE)/\($pod.K8S_POD_NAME)"'
}

# in_attached_pod NETNS COMMAND...: returns 1 for a pod that has just ended. Any other failure ends the script.
in_attached_pod() {
  entered=$1
  shift
  # shellcheck disable=SC2034 # for the caller
  output=$(nsenter "--net=$entered" "$@") && return
  ! grep -qF "${entered##*/}" /proc/mounts || exit 1
  return 1
}

# lacks_retry_rules NETNS
lacks_retry_rules() {
  # A flushed table keeps its chains, so this looks for a rule.
  in_attached_pod "$1" nft -t list ruleset inet && case $output in *'goto new_port'*) false ;; esac
}
