# name: reset-pod-sysctls
# Gives new and running pods the kernel's TCP timeouts. Arguments: the files of the CNI plugin that shortens them.
set -eu
. lib/attached-pods.sh

rm -f "$@"
[ ! -d "${RELOAD_PATH%/*}" ] || echo > "$RELOAD_PATH"

# Another value than the plugin's comes from the pod's own sysctls.
reset='reset() { now=$(cat "/proc/sys/net/ipv4/$1") && { [ "$now" != "$2" ] || echo "$3" > "/proc/sys/net/ipv4/$1"; }; }
reset tcp_retries2 6 15 && reset tcp_keepalive_time 10 7200 && reset tcp_keepalive_intvl 2 75'
pods=$(attached_pods)
while read -r netns _; do
  [ -z "$netns" ] || in_attached_pod "$netns" sh -c "$reset" || continue
done <<EOT
$pods
EOT
