# name: write-files
# Writes files, whole or not at all. Arguments: directories, temporary names (both one a line), then the paths in order.
# Standard input: a tar archive of the temporary files. All of them are on the disk before the first rename, and the
# renames before it returns.
set -euf
. lib/sync.sh
umask 022
IFS='
'
dirs=$1
temporaries=$2
shift 2
# shellcheck disable=SC2086 # lists
{
  trap 'rm -f -- $temporaries' EXIT
  trap 'exit 1' HUP INT TERM
  for dir in $dirs; do [ -d "$dir" ] || mkdir -p -- $dirs; done
  # Temporary files left by killed runs.
  find $dirs -maxdepth 1 -name "$TEMPORARY_PREFIX*" -type f -mmin +10 -delete
  tar -x -p -m -f - -C /
  sync -d -- $temporaries
  # A journal keeps renames in order only within its own file system.
  file_systems=$(stat -L -c %d $dirs | sort -u | wc -l)
  previous=${1%/*}/
  for temporary in $temporaries; do
    [ "$file_systems" -eq 1 ] || [ "${1%/*}/" = "$previous" ] || sync_directories "$previous"
    previous=${1%/*}/
    mv -fT -- "$temporary" "$1"
    shift
  done
  sync_directories $dirs
}
trap - EXIT
