# name: allow-first-start
# Allows one first start of this machine's etcd member (prepare-etcd.sh). Arguments: the machine's name, etcd's flags.
set -eu
. lib/etcd-sandbox.sh
machine=$1
shift
mkdir -p "$ETCD_DATA_DIR"
# Create a new file: the etcd user owns the directory, and could have planted a symlink.
new=$(mktemp "$FIRST_START_PATH.XXXXXX")
printf '%s\n' "$@" > "$new"
sync -d "$new"
mv -fT "$new" "$FIRST_START_PATH"
stop_etcd_sandbox "$machine"
