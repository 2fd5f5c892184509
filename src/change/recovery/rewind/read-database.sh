# name: read-database
# Prints the status of a stopped etcd member's database as JSON. Argument: its data directory.
set -eu
PATH=$TOOLS_DIR:$PATH
# restore-member.sh was killed between its two renames.
[ -e "$1/member" ] || mv -T "$1/restoring/member" "$1/member"
# etcdutl would wait for ever.
flock -w $((10 * TIME_FACTOR)) "$1/member/snap/db" true || { echo "a process still uses $1/member/snap/db" >&2; exit 1; }
etcdutl snapshot status "$1/member/snap/db" -w json
