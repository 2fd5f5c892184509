# name: copy-member
# Copies the data of a stopped etcd member, with its log. Argument: the directory for the copy, which is made only once.
set -eu
. lib/delete.sh
[ ! -d "$1" ] || exit 0
partial=$1.partial
delete_trees "$partial"
size=$(du -sk "$ETCD_DATA_DIR/member/." | cut -f 1)
free=$(df -k --output=avail "$ETCD_DATA_DIR/." | tail -n 1)
# etcd needs room to run afterwards.
if [ $((free)) -lt $((2 * size)) ]; then
  echo "a copy of etcd's data needs $((size / 512)) MiB in $ETCD_DATA_DIR, and $((free / 1024)) MiB are free" >&2
  exit 1
fi
install -d -m 0700 "$partial"
cp -a "$ETCD_DATA_DIR/member/." "$partial/member/"
sync -f "$partial"
mv -T "$partial" "$1"
sync -f "$1"
