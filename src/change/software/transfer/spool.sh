#!/bin/sh
# A machine's files in transit. Each is named after its SHA-256, and has the suffix .part until that is verified.
# Arguments: an action, the name of a file, and what the action needs.
set -eu
. lib/delete.sh
umask 077
action=$1 name=${2:-}
file=$TRANSFER_DIR/$name

# verify PATH
verify() {
  sum=$(sha256sum < "$1") || sum=
  [ "${sum%% *}" = "$name" ] || { rm -f "$1"; echo "the copy of $name is damaged" >&2; exit "$DAMAGED"; }
}
make_directory() { (umask 022 && mkdir -p "${TRANSFER_DIR%/*}") && mkdir -p "$TRANSFER_DIR"; }

case $action in
  # Prints the size of the disk and its free space in KiB, then each file with its bytes.
  list)
    disk=$TRANSFER_DIR
    while [ ! -d "${disk:-/}" ]; do disk=${disk%/*}; done
    df -Pk "${disk:-/}" | awk 'END { print $2, $4 }'
    [ ! -d "$TRANSFER_DIR" ] || find "$TRANSFER_DIR" -maxdepth 1 -type f -printf '%f %s\n' ;;
  # OFFSET. The writer of a connection that was cut may still run, but it writes the same bytes to the same places.
  write)
    make_directory
    dd of="$file.part" bs=65536 seek="$3" oflag=seek_bytes conv=notrunc status=none
    verify "$file.part"
    mv -f "$file.part" "$file" ;;
  # BYTES OWN SENDER. The port takes one connection from one address, and sends nothing.
  receive)
    make_directory
    listen="TCP4-LISTEN:$TRANSFER_PORT,bind=$4,range=$5/32,reuseaddr,accept-timeout=$IDLE_TIMEOUT_SECONDS,readbytes=$3"
    socat -d -d -u -b 65536 -T "$IDLE_TIMEOUT_SECONDS" "$listen" "OPEN:$file.part,creat,trunc"
    verify "$file.part"
    mv -f "$file.part" "$file" ;;
  # OWN RECEIVER
  send) exec socat -u -b 65536 -T "$IDLE_TIMEOUT_SECONDS" "OPEN:$file" "TCP4:$4:$TRANSFER_PORT,bind=$3,connect-timeout=$CONNECT_SECONDS" ;;
  # gzip|plain keep|remove COMMAND...: the command reads the content. A power cut may have damaged the file.
  feed)
    format=$3 afterwards=$4
    shift 4
    verify "$file"
    umask 022
    if [ "$format" = gzip ]; then gzip -dc < "$file" | "$@"; else "$@" < "$file"; fi
    [ "$afterwards" = keep ] || rm -f "$file" ;;
  clear) delete_trees "$TRANSFER_DIR" ;;
esac
