# name: open-directories
# Prints the directories with volumes that others than root can enter: `own` or `shared`, a tab, and the path.
# Arguments: the directories, --, the paths of volumes.
. lib/private-volumes.sh

is_closed() {
  above=$(readlink -f "$1")
  while [ -n "$above" ]; do
    case $(stat -c %u:%a "$above") in 0:*00) return 0 ;; esac
    above=${above%/*}
  done
  return 1
}

is_own() {
  may_close "$1" || return 1
  [ "$(readlink -f "$1")" = "$LOCAL_VOLUMES_DIR" ] || has_only_volumes "$@"
}

while [ "$1" != -- ]; do
  directory=$1
  shift
  if [ ! -d "$directory" ] || is_closed "$directory"; then continue; fi
  if is_own "$directory" "$@"; then printf 'own\t%s\n' "$directory"; else printf 'shared\t%s\n' "$directory"; fi
done
