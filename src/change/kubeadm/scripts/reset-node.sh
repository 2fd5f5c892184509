# name: reset-node
# Takes a kubeadm host out of its cluster. Packages, images and the owner's files stay. Safe to run again.
# Arguments: kubeadm's path, the runtime's socket, the kubelet's directory, the PKI directory, etcd's data directory
# and WAL directory (or empty), then more files to delete. After a join, $JOINING_PATH says what the host had before.
set -u
# shellcheck disable=SC2034 # for the library
backups=/nonexistent
. lib/cluster-paths.sh
. lib/unmount.sh
kubeadm=$1 socket=$2 kubelet=$3 pki=$4 data=$5 wal=$6
shift 6
k8s=/etc/kubernetes

refuse() { echo "$1" >&2; exit 1; }
is_running() { pgrep --ns 1 --nslist net -x 'etcd|kube-apiserver|kubelet' > /dev/null; }

systemctl stop kubelet.service 2> /dev/null
unmount_in "$kubelet"/pods "$kubelet"/plugins
if [ -x "$kubeadm" ] && [ -S "${socket#unix://}" ]; then
  # Only kubeadm can talk to every runtime. It would also empty these directories, so it sees empty ones.
  # shellcheck disable=SC2016 # arguments of the inner shell
  unshare -m sh -ec 'for path in /etc/kubernetes /var/lib/kubelet; do
      [ ! -d $path ] || { umount -R -l $path 2> /dev/null || true; mount -t tmpfs none $path; }
    done
    exec "$0" reset phase cleanup-node --cri-socket "$1" --cert-dir /etc/kubernetes/none' "$kubeadm" "$socket" ||
    refuse 'kubeadm could not remove the containers'
fi
for _ in $(seq $((30 * TIME_FACTOR))); do
  is_running || break
  sleep 1
done
! is_running || refuse 'etcd, the API server or the kubelet is still running'

state=$(ours "$kubelet"; [ "$kubelet" = /var/lib/kubelet ] || ours /var/lib/kubelet)
[ -z "$data" ] || state="$state
$(if [ -L "$data/member" ]; then printf '%s\n' "$data/member/snap" "$data/member/wal"; else echo "$data/member"; fi)"
on_lines delete_trees "$state" || exit 1
[ -z "$wal" ] || rm -f "$wal"/*.wal "$wal"/*.tmp
rm -f /var/lib/kubelet/config.yaml /var/lib/kubelet/kubeadm-flags.env "$kubelet"/pki/kubelet*

if [ -f "$JOINING_PATH" ]; then
  { find $k8s/ ! -type d; sed -n 's/^wrote //p' "$JOINING_PATH"; } | while IFS= read -r path; do
    grep -qxF "had $path" "$JOINING_PATH" || rm -f "$path"
  done
else
  for name in etcd kube-apiserver kube-controller-manager kube-scheduler; do rm -f "$MANIFESTS_DIR/$name.yaml"; done
  # What `kubeadm upgrade` keeps includes unencrypted copies of etcd's data.
  delete_trees $k8s/tmp/kubeadm-* || exit 1
  # The owner's static pods may exist nowhere else.
  for path in "$MANIFESTS_DIR"/*; do
    [ ! -f "$path" ] || { mkdir -p $k8s/tmp/manifests && mv "$path" $k8s/tmp/manifests/; }
  done
fi
for name in admin super-admin kubelet bootstrap-kubelet controller-manager scheduler; do rm -f "$k8s/$name.conf"; done
for name in ca sa apiserver apiserver-kubelet-client apiserver-etcd-client front-proxy-ca front-proxy-client \
  etcd/ca etcd/server etcd/peer etcd/healthcheck-client; do
  rm -f "$pki/$name.crt" "$pki/$name.key" "$pki/$name.pub"
done
rm -f -- "$@"
rmdir "$pki/etcd" "$pki" 2> /dev/null
# kube-proxy's rules would send the addresses of Services to pods that are gone.
for family in ip ip6; do nft delete table $family kube-proxy 2> /dev/null; done
find $k8s/ -type f ! -name '.*' -printf 'kept\t%p\n' 2> /dev/null
rm -f "$JOINING_PATH"
