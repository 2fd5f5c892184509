# name: restore-files
# Puts files of a backup in their places, with their modes and owners. Argument: a directory for those that it replaces.
# Standard input: a tar with `plan` (lines of `ACTION PATH`), and the file of line N as `N`.
# Prints `ACTION PATH` for each change.
set -eu
. lib/delete.sh
. lib/sync.sh
saved=$1
umask 077
work=$(mktemp -d /run/quorate-restore.XXXXXX)
trap 'delete_trees "$work"' EXIT
trap 'exit 1' HUP INT TERM
tar -x -p --same-owner -f - -C "$work"

exists() { [ -e "$1" ] || [ -L "$1" ]; }
has_content() {
  if [ -L "$1" ]; then [ "$(readlink "$1")" = "$(readlink -- "$2")" ]; else [ ! -L "$2" ] && cmp -s -- "$1" "$2"; fi
}
is_same() { has_content "$1" "$2" && [ "$(stat -c '%a %u %g' "$1")" = "$(stat -c '%a %u %g' -- "$2")" ]; }
copy_access() { chown --reference="$1" -- "$2" && chmod --reference="$1" -- "$2"; }

# copy FROM TO ATTRIBUTES. When the cp of uutils copies a link, it changes the mode of the link's target.
copy() {
  if [ -L "$1" ]; then
    ln -sT --backup=numbered -- "$(readlink -- "$1")" "$2"
    chown -h -- "$(stat -c %u:%g -- "$1")" "$2"
  else
    cp -RT --backup=numbered --preserve="$3" -- "$1" "$2"
  fi
}

# put FROM TO. The kubelet ignores the temporary file because of its dot.
put() {
  if [ -d "$2" ] && [ ! -L "$2" ]; then
    rmdir -- "$2" 2>/dev/null || { echo "$2 is a directory, but not in the backup; move it away" >&2; exit 1; }
  elif exists "$2"; then
    mkdir -p -- "$saved${2%/*}"
    copy "$2" "$saved$2" all
  fi
  temporary=${2%/*}/.quorate-restoring
  rm -f -- "$temporary"
  copy "$1" "$temporary" mode,ownership
  [ -L "$temporary" ] || sync -d -- "$temporary"
  # The mv of uutils does not replace a link to a directory.
  [ ! -d "$2" ] || rm -- "$2"
  mv -fT -- "$temporary" "$2"
  sync_directories "${2%/*}/"
  printf '%s %s\n' "$action" "$2"
}

line=0
while IFS= read -r entry; do
  line=$((line + 1)) action=${entry%% *} path=${entry#* }
  from=$work/$line
  case $action in
    parent) exists "$path" || { mkdir -- "$path"; copy_access "$from" "$path"; } ;;
    directory) exists "$path" || mkdir -- "$path"; copy_access "$from" "$path" ;;
    replace) is_same "$from" "$path" || put "$from" "$path" ;;
    add)
      # A link takes the place of an empty directory that a package has made.
      [ ! -L "$from" ] || rmdir -- "$path" 2>/dev/null || true
      exists "$path" || put "$from" "$path" ;;
    offer)
      if ! exists "$path"; then put "$from" "$path"; elif ! has_content "$from" "$path"; then put "$from" "$path.from-backup"; fi ;;
  esac
done < "$work/plan"
