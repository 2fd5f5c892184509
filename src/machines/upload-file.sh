# name: upload-file
# Writes standard input to a file. Arguments: path, mode, a unique word, and optionally its SHA-256.
set -eu
. lib/sync.sh
umask 022
path=$1
mode=$2
dir=${path%/*}/
temporary=$dir$TEMPORARY_PREFIX$3.0
[ -d "$dir" ] || mkdir -p -- "$dir"
# Temporary files left by a power cut.
find "$dir" -maxdepth 1 -name "$TEMPORARY_PREFIX*" -type f -mmin +10 -delete
trap 'rm -f -- "$temporary"' EXIT
trap 'exit 1' HUP INT TERM
(umask 077; cat > "$temporary")
[ -z "${4:-}" ] || [ "$(sha256sum < "$temporary")" = "$4  -" ] || { echo "the copy of $path is damaged" >&2; exit 1; }
chmod -- "$mode" "$temporary"
sync -d -- "$temporary"
mv -fT -- "$temporary" "$path"
sync_directories "$dir"
trap - EXIT
