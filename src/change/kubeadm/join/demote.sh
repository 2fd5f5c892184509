# name: demote
# Makes a worker again of a node that did not become a control plane. Its kubelet and its pods keep running.
# Arguments: the PKI directory, and etcd's data directory or nothing. $JOINING_PATH says what the host had before.
set -eu
. lib/delete.sh
pki=$1 data=$2
is_running() { pgrep --ns 1 --nslist net -f '^(etcd .*--trusted-ca-file=|kube-apiserver .*--client-ca-file=)'"$pki/" > /dev/null; }

for name in kube-apiserver kube-controller-manager kube-scheduler etcd; do rm -f "$MANIFESTS_DIR/$name.yaml"; done
for _ in $(seq $((120 * TIME_FACTOR))); do
  is_running || break
  sleep 1
done
! is_running || { echo 'etcd or the API server is still running' >&2; exit 1; }
[ -z "$data" ] || delete_trees "$data/member"
{ find /etc/kubernetes/ "$pki/" ! -type d; sed -n 's/^wrote //p' "$JOINING_PATH"; } | while IFS= read -r path; do
  grep -qxF "had $path" "$JOINING_PATH" || rm -f "$path"
done
rm -f "$JOINING_PATH"
