# shellcheck shell=sh
# The data of deleted volumes. Each volume directory has a store, with an entry SECONDS_VOLUME for each volume.
. lib/delete.sh
. lib/sync.sh

is_directory() { [ -d "$1" ] && [ ! -L "$1" ]; }

stores() {
  # A reset deletes the index and keeps the volumes.
  echo "$LOCAL_VOLUMES_DIR/$KEPT_DIR_NAME"
  for link in "$KEPT_INDEX_DIR"/*; do [ ! -L "$link" ] || readlink -- "$link"; done
}

# entries PATTERN: the paths of matching entries in all stores, oldest first.
entries() {
  stores | while IFS= read -r store; do
    if [ "${store##*/}" != "$KEPT_DIR_NAME" ] || ! is_directory "$store"; then continue; fi
    for entry in "$store"/$1; do
      case ${entry##*/} in *[!a-z0-9._-]*) continue ;; esac
      if is_directory "$entry"; then printf '%s %s\n' "${entry##*/}" "$entry"; fi
    done
  done | LC_ALL=C sort -u | cut -d ' ' -f 2-
}

kept_entries() { entries '[1-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9]_*'; }

# lock_store ENTRY: decides between a purge and a restore. The lock ends with the subshell.
lock_store() { exec 9< "${1%/*}" && flock -w $((30 * TIME_FACTOR)) 9; }

# purge ENTRY: renames it first, so that data which is partly deleted is never restored. Returns 3 if it is gone.
purge() {
  doomed=${1%/*}/purging_${1##*/}
  (
    lock_store "$1" || exit 1
    is_directory "$1" || exit 3
    can_delete "$1" && mv -T -- "$1" "$doomed" && sync_directories "${1%/*}"
  ) && delete_trees "$doomed"
}
