# name: pod-log
# Prints the log of a container in one of the cluster's own pods. Arguments: where the machine's disk is, the container,
# how many lines, `follow` or nothing. The kubelet keeps the log of the container before this one too, where a program
# that crashes has said why.
cd "$1/var/log/pods" 2>/dev/null || exit 0
# shellcheck disable=SC2010,SC2012 # the names are the kubelet's
files=$(ls -t kube-system_*/"$2"/*.log* kube-flannel_*/"$2"/*.log* kube-vip*/"$2"/*.log* 2>/dev/null | grep -v '[.]gz$' | head -n 2)
# The first start of an etcd member runs in an init container.
# shellcheck disable=SC2012
[ -n "$files" ] || files=$(ls -t kube-system_"$2"-*/prepare/*.log 2>/dev/null | head -n 1)
[ -n "$files" ] || exit 0
if [ "$4" = follow ]; then exec tail -n "$3" -F "$(echo "$files" | head -n 1)"; fi
echo "$files" | tac | xargs cat | tail -n "$3"
