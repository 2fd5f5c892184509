# name: restore-last-good
# Restores what was kept, and removes what came with the change. Argument: the shutdown delay of the running API
# server, in seconds.
set -eu
. lib/stop-program.sh
. lib/unpack.sh
dir=$LAST_GOOD_DIR
[ -e "$LAST_GOOD_MARK" ] || { echo "there is no saved state to roll back to" >&2; exit 1; }
cd /

is_kept() { grep -qxF "$1" "$dir/list"; }
is_changed() {
  manifest=etc/kubernetes/manifests/$1.yaml
  is_kept "$manifest" && ! tar -xOf "$dir/files.tar" "$manifest" | cmp -s - "$manifest"
}

# A running kubelet would start to replace pods, and the restarts below would leave them half stopped.
if is_kept etc/systemd/system/kubelet.service; then
  trap 'systemctl start kubelet.service' EXIT
  systemctl stop kubelet.service
fi
# A new kubelet removes old pods only once its API server responds, but that API server needs their ports.
if is_changed etcd || is_changed kube-apiserver; then stop_program kube-apiserver "$1"; fi
if is_changed etcd; then stop_program etcd 0; fi

came='' units=''
# shellcheck disable=SC2013 # paths without spaces
# Earlier versions kept no list of paths. Then nothing is removed.
[ ! -f "$dir/paths" ] || for path in $(grep -vxFf "$dir/list" "$dir/paths"); do
  [ -f "$path" ] || continue
  came="$came $path"
  case $path in etc/systemd/system/*/*) ;; etc/systemd/system/*) units="$units ${path##*/}" ;; esac
done
# shellcheck disable=SC2086 # lists
{
  [ -z "$units" ] || systemctl disable --now $units
  rm -f $came
}
unpack_files "$dir/files.tar"
if [ -s "$dir/programs" ]; then
  tar -tf "$dir/programs.tar" > "$dir/present"
  # shellcheck disable=SC2046 # a list
  rm -f $(grep -vxFf "$dir/present" "$dir/programs")
  unpack_files "$dir/programs.tar"
fi
systemctl daemon-reload
# Containers outlive containerd. All units restart, because a killed run may have changed any of them.
for unit in $ROLLED_UNITS; do
  is_kept "etc/systemd/system/$unit" || continue
  systemctl --no-reload enable "$unit"
  systemctl restart "$unit"
done
