# name: fence-kubeadm
# Stops a control plane or etcd member that kubeadm or its owner set up, and keeps its manifests and data. Arguments: a
# directory for the manifests, then etcd's data and WAL directories as a backup has them, which may be empty. Prints
# revisions as fence-control-plane.sh does. The kubelet stays stopped, and other pods keep running.
# shellcheck disable=SC2119 # discover_layout takes a root only in tests
. lib/layout.sh
. lib/set-data-aside.sh
. lib/stand-ins.sh

PATH=$TOOLS_DIR:$PATH
# control_plane COLUMN: 1 for processes, 2 for manifests, 3 for units.
control_plane() { layout_records component | awk -F '\t' -v n=$(($1 + 1)) '$1 != "kubelet" && $n != "" { print $n }'; }

end_stand_ins >/dev/null 2>&1
discover_layout
data=$(layout_value member.data) wal=$(layout_value member.wal)
[ -z "$(layout_value node.root)" ] || systemctl stop kubelet || exit 1
for unit in $(control_plane 3); do systemctl disable --now --quiet "$unit" || exit 1; done

# Processes first: without their manifests, the next run would not recognise them.
waited=0
while discover_layout; left=$(control_plane 1); [ -n "$left" ]; do
  [ $waited -lt $((60 * TIME_FACTOR)) ] || { echo "still running: process $left" >&2; exit 1; }
  # The API server serves for some seconds after SIGTERM, but nothing needs it here.
  [ $waited -lt 4 ] && signal=TERM || signal=KILL
  for process in $left; do kill "-$signal" "$process" 2>/dev/null; done
  sleep 0.5
  waited=$((waited + 1))
done
# A copy such as etcd.yaml.bak takes the place of the manifest that has left.
while manifest=$(control_plane 2 | head -n 1); [ -n "$manifest" ]; do
  install -d -m 0700 "$1" && mkdir -p "$1${manifest%/*}" && mv --backup=numbered -- "$manifest" "$1$manifest" || exit 1
  discover_layout
done

# set_aside DATA WAL
set_aside() {
  [ -n "$1" ] || return 0
  if [ -e "$1/member/snap/db" ] && ! flock -w $((10 * TIME_FACTOR)) "$1/member/snap/db" true; then
    echo "a process still uses $1; find it with: fuser -v $1/member/snap/db" >&2
    return 1
  fi
  set_data_aside "$1" || return 1
  [ -n "$2" ] && [ -n "$(find "$2" -maxdepth 1 -name '*.wal' 2>/dev/null)" ] || return 0
  kept=$(mktemp -d "$1/${FORMER_DATA_PREFIX##*/}wal-XXXXXX") && find "$2" -maxdepth 1 -type f -exec mv -t "$kept" {} +
}
print_restored_revision
set_aside "$data" "$wal" && set_aside "${2-}" "${3-}"
