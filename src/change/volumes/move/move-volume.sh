# name: move-volume
# The renames of a move. Arguments: an action, the volume's name, its path on this machine, and what the action needs.
set -eu
. lib/moving-volume.sh
action=$1
locate "$2" "$3"
shift 3

is_placeholder() { [ -f "$path" ] && [ ! -L "$path" ] && head -c 64 "$path" | grep -qF "$LOST_VOLUME_TEXT"; }
is_occupied() { { [ -e "$path" ] || [ -L "$path" ]; } && ! is_placeholder; }
# rename_to_path DIRECTORY
rename_to_path() {
  if is_occupied; then fail "$path exists, and so does $1"; fi
  rm -f -- "$path"
  mv -T -- "$1" "$path"
}
# mark TARGET. On a full disk, an empty file has to do.
mark() { echo "$1" > "$leaving/$MOVED_MARK_NAME" || [ -e "$leaving/$MOVED_MARK_NAME" ]; }
# The timer and a restore cannot read the provisioner's paths from the API.
index_store() {
  link=$KEPT_INDEX_DIR/$(echo "$store" | sha256sum | cut -c 1-32)
  if [ "${store%/*}" != "$LOCAL_VOLUMES_DIR" ] && [ -d "$KEPT_INDEX_DIR" ]; then ln -sfn "$store" "$link"; fi
}
# Files vanish while du reads a volume that is in use. With -x, it would skip the files of an overlay.
usage() { { du -sk -- "$1"; du -s --inodes -- "$1"; } 2> /dev/null | cut -f 1 | tr '\n' ' '; }

case $action in
  # Prints its KiB and inodes.
  measure)
    is_directory "$data" || fail "$path is not a directory"
    can_delete "$data"
    usage "$data" ;;
  # Prints the disk's total and free KiB and inodes; the KiB of the kubelet's disks; the usage of an earlier copy.
  room)
    if is_occupied; then fail "$path exists"; fi
    disk=$store
    while [ ! -d "${disk:-/}" ]; do disk=${disk%/*}; done
    df -k --output=size,avail,itotal,iavail "${disk:-/}" | tail -n 1
    df -k --output=size /var/lib/kubelet /var/lib/containerd 2> /dev/null | tail -n +2 | tr '\n' ' '
    echo
    [ ! -d "$arriving" ] || usage "$arriving" ;;
  # block|plain. The kubelet would create a missing hostPath directory, so `block` leaves a file there.
  hide)
    take_over "$leaving"
    if [ "$data" = "$path" ]; then
      is_directory "$path" || fail "$path is not a directory"
      rm -f "$leaving/$MOVED_MARK_NAME"
      index_store
      mv -T -- "$path" "$hidden"
    fi
    if [ "$1" = block ] && ! is_occupied; then echo "$LOST_VOLUME_TEXT to this node: it moves to another." > "$path"; fi
    if is_occupied; then fail "$path exists, and so does $hidden"; fi
    sync_directories "$leaving" "$store" "${path%/*}" ;;
  # A mount follows the rename, and shows the new path.
  users) if grep -qsF "/$KEPT_DIR_NAME/leaving_$volume/" /proc/[0-9]*/mountinfo; then echo mounted; fi ;;
  unhide)
    [ -d "$leaving" ] || exit 0
    take_over "$leaving"
    if is_directory "$hidden"; then rename_to_path "$hidden"; fi
    sync_directories "$leaving" "${path%/*}"
    delete_trees "$leaving" ;;
  place)
    if is_directory "$arriving/copy"; then
      take_over "$arriving"
      index_store
      rename_to_path "$arriving/copy"
    fi
    is_directory "$path" || fail "the copy of $volume is gone"
    sync -f "$path"
    delete_trees "$arriving" ;;
  # TARGET. From here on, pods may write to the target's copy.
  mark)
    is_directory "$hidden" || exit 0
    mark "$1"
    sync_directories "$leaving" ;;
  # [TARGET]. Without one, the claim was deleted.
  keep)
    [ -d "$leaving" ] || exit 0
    take_over "$leaving"
    is_directory "$hidden" || { delete_trees "$leaving"; exit 0; }
    rm -f "$leaving"/files.*
    [ -z "${1:-}" ] || mark "$1"
    index_store
    sync -f "$leaving"
    seconds=$(date +%s)
    while [ -e "$store/${seconds}_$volume" ]; do seconds=$((seconds + 1)); done
    mv -T -- "$leaving" "$store/${seconds}_$volume"
    rm -f "$store"/[0-9]*_"$volume"/lock
    sync_directories "$store" ;;
  discard)
    [ -d "$arriving" ] || exit 0
    take_over "$arriving"
    delete_trees "$arriving" ;;
esac
