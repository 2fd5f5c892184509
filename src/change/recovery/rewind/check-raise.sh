# name: check-raise
# Prints why this machine's etcd member cannot get a higher revision, or nothing. Argument: its data directory.
PATH=$TOOLS_DIR:$PATH
etcdutl snapshot restore --help 2>&1 | grep -q -e --bump-revision ||
  echo "it has no etcdutl 3.5.10 or newer, in $TOOLS_DIR or in PATH"
needed=$(du -k "$1/member/snap/db" 2>/dev/null | cut -f 1)
# A new log takes 64 MiB, and etcd reserves a second one.
needed=$((${needed:-0} + 131072)) free=$(df -k --output=avail "$1" | tail -n 1)
[ "$free" -ge "$needed" ] || echo "$1 needs $((needed / 1024)) MiB for a copy of the data, and has $((free / 1024)) MiB free"
