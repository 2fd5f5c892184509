# shellcheck shell=sh
# pod_networks: the network namespaces of a few pods, because one may just be ending. Only mounted ones: a pod that was
# killed leaves an empty file.
pod_networks() { grep -o '/run/netns/cni-[^ ]*' /proc/mounts | sort -u | head -n 3; }
