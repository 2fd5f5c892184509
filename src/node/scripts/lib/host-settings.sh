# shellcheck shell=sh
# Restores the originals. An original is forgotten only once it is back on the disk. The callers use `set -e`.
. lib/originals.sh
. lib/sync.sh

host_error() { printf '%s\n' "$1" >&2; exit 1; }
is_there() { [ -e "$1" ] || [ -L "$1" ]; }
# Programs that read a whole directory skip hidden files.
temporary_for() { printf '%s/.quorate-host-file\n' "${1%/*}"; }

# A link can lead anywhere, also into the cluster's own directories.
require_plain_path() {
  [ "$(realpath -m -- "${1%/*}")" = "${1%/*}" ] || host_error "the path to $1 leads through a symbolic link"
  [ ! -e "$1" ] || [ -f "$1" ] || [ -L "$1" ] || host_error "$1 is not a regular file"
}

# duplicate FROM TO: a link, or a file with its owner and mode.
duplicate() {
  rm -f -- "$2"
  if [ -L "$1" ]; then ln -s -- "$(readlink -- "$1")" "$2"; else cp -a -- "$1" "$2"; fi
}

# commit FROM TO: a rename that outlasts a power cut, as do the directories that it needs.
commit() {
  [ -L "$1" ] || sync -d -- "$1"
  mkdir -p -- "${2%/*}"
  # uutils cannot rename onto a link to a directory.
  [ ! -d "$2" ] || rm -f -- "$2"
  mv -fT -- "$1" "$2"
  parent=${2%/*}
  set --
  while [ -n "$parent" ]; do
    set -- "$@" "$parent"
    parent=${parent%/*}
  done
  sync_directories "$@"
}

# forget DIRECTORY PATH: also its empty parents, where a later entry may need a file.
forget() {
  is_there "$1$2" || return 0
  rm -f -- "$1$2"
  sync_directories "$1${2%/*}"
  (cd "$1" && rmdir -p -- ".${2%/*}") 2>/dev/null || true
}

restore_file() {
  require_plain_path "$1"
  temporary=$(temporary_for "$1")
  if is_there "$ORIGINALS_DIR/kept$1"; then
    mkdir -p -- "${1%/*}"
    duplicate "$ORIGINALS_DIR/kept$1" "$temporary"
    commit "$temporary" "$1"
  elif [ -e "$ORIGINALS_DIR/absent$1" ] && [ -d "${1%/*}" ]; then
    rm -f -- "$1" "$temporary"
    sync_directories "${1%/*}"
  fi
  for directory in "$WRITTEN_DIR" "$ORIGINALS_DIR/permissions" "$ORIGINALS_DIR/kept" "$ORIGINALS_DIR/absent"; do
    forget "$directory" "$1"
  done
}

# Prints `unrestored PATH` if the kernel refuses: some settings cannot be switched back.
restore_sysctl() {
  [ -e "$ORIGINALS_DIR/sysctls/$1" ] || return 0
  former=$(cat "$ORIGINALS_DIR/sysctls/$1")
  if [ -e "$PROC_SYS/$1" ] && [ "$(cat "$PROC_SYS/$1")" != "$former" ]; then
    { printf '%s\n' "$former" > "$PROC_SYS/$1"; } 2>/dev/null || printf 'unrestored\t%s\n' "$1"
  fi
  forget "$ORIGINALS_DIR/sysctls" "/$1"
}

# Not in a condition, where the shell would ignore `set -e`.
restore_originals() (
  set -e
  umask 022
  files=$(originals kept && originals absent)
  for path in $files; do restore_file "/$path"; done
  for path in $(originals sysctls); do restore_sysctl "$path"; done
  rm -f "$STAGED_HOST_FILE"
)
