# name: archive-files
# Saves files for a rollback. Arguments: the archive, then absolute paths, which need not exist.
set -eu
archive=$1
shift
mkdir -p "${archive%/*}"
umask 077
for path; do [ ! -e "$path" ] || echo "${path#/}"; done | tar -C / -cf "$archive" -T -
sync -d "$archive"
