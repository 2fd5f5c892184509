# shellcheck shell=sh
# Syncs each file system that quorate, kubeadm or apt write to, once. A dead NFS mount would block a sync of all.
sync_disks() (
  synced=
  for path in /etc/ /etc/kubernetes /usr/ /usr/local/bin /opt/cni/bin /var/cache /var/lib /var/lib/quorate \
    /var/lib/kubelet /var/lib/containerd "$ETCD_DATA_DIR" "$@"; do
    [ -d "$path" ] || continue
    device=$(stat -L -c %d "$path") || exit
    case "$synced " in *" $device "*) continue ;; esac
    sync -f "$path" || exit
    synced="$synced $device"
  done
)
