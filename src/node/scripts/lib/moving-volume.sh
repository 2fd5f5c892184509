# shellcheck shell=sh
# A volume that moves between machines (ADR 0039). Only a complete copy that no other has overtaken is at its path.
. lib/kept-volumes.sh

# locate VOLUME PATH. The entries are in the store of kept volumes, so that each step is a rename.
# shellcheck disable=SC2034
locate() {
  volume=$1 path=$2
  store=${path%/*}/$KEPT_DIR_NAME
  leaving=$store/leaving_$volume
  arriving=$store/arriving_$volume
  hidden=$leaving/${path##*/}
  data=$path
  if is_directory "$hidden"; then data=$hidden; fi
  [ ! -L "$store" ] || fail "$store is a symbolic link"
}

fail() { printf '%s\n' "$1" >&2; exit 1; }

# take_over ENTRY: makes the entry, and ends what the run of a workstation that lost its power still does there.
take_over() {
  (umask 077 && mkdir -p "$1")
  exec 8>> "$1/lock"
  if ! flock -n 8; then
    # The process may be gone, and have left a child that holds the lock.
    read -r holder < "$1/lock" || holder=
    # shellcheck disable=SC3013 # dash has -ef
    if [ "/proc/$holder/fd/8" -ef "$1/lock" ]; then kill "$holder" || true; fi
    flock -w $((600 * TIME_FACTOR)) 8 || fail "an earlier copy still uses $1"
  fi
  # A move must be rolled back on a full disk too.
  echo $$ > "$1/lock" || true
}
