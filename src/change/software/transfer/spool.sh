# name: spool
# A machine's files in transit. Each is named after its SHA-256, and has the suffix .part until that is verified.
# Arguments: an action, the name of a file, and what the action needs.
set -eu
. lib/containerd-root.sh
. lib/delete.sh
umask 077
action=$1 name=${2:-}
file=$TRANSFER_DIR/$name

damaged() { echo "the copy of $name is damaged" >&2; exit "$DAMAGED"; }
# verify PATH
verify() {
  sum=$(sha256sum < "$1") || sum=
  [ "${sum%% *}" = "$name" ] || { rm -f "$1"; damaged; }
}
make_directory() { (umask 022 && mkdir -p "${TRANSFER_DIR%/*}") && mkdir -p "$TRANSFER_DIR"; }
# disk_of DIRECTORY: the line of df for the disk on which it is, or would be made.
disk_of() {
  while [ ! -d "${1:-/}" ]; do set -- "${1%/*}"; done
  rows=$(df -Pk "${1:-/}")
  printf '%s\n' "$rows" | tail -n 1
}

case $action in
  # Prints the disk, then what the machine can pass on: its files in transit, containerd's blobs, and its binaries.
  list)
    disk_of "$TRANSFER_DIR"
    [ ! -d "$TRANSFER_DIR" ] || find "$TRANSFER_DIR" -maxdepth 1 -type f -printf 'file %f %s\n'
    blobs=$(containerd_root)/io.containerd.content.v1.content/blobs/sha256
    echo "blobs $blobs"
    find "$blobs/" -maxdepth 1 -type f -printf 'blob %f\n' 2>/dev/null || true
    [ ! -f "$BINARIES_STAMP" ] || { printf 'binaries '; tr -d '\n' < "$BINARIES_STAMP"; } ;;
  # DIRECTORY..., in place of the name. Prints containerd's disk, then theirs.
  disks)
    shift
    for directory in "$(containerd_root)" "$@"; do disk_of "$directory"; done ;;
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
    [ "$(stat -c %s -- "$file.part")" = "$3" ] || { rm -f "$file.part"; echo 'the connection ended early' >&2; exit 1; }
    verify "$file.part"
    mv -f "$file.part" "$file" ;;
  # OWN RECEIVER PIECE...: the pieces make the file. Each is BYTES:PATH or text:BASE64.
  send)
    connect="TCP4:$4:$TRANSFER_PORT,bind=$3,connect-timeout=$CONNECT_SECONDS"
    shift 4
    for piece; do
      case $piece in text:*) ;; *) [ "$(stat -L -c %s -- "${piece#*:}")" = "${piece%%:*}" ] || damaged ;; esac
    done
    for piece; do
      case $piece in text:*) printf %s "${piece#*:}" | base64 -d ;; *) cat -- "${piece#*:}" ;; esac
    done | socat -u -b 65536 -T "$IDLE_TIMEOUT_SECONDS" STDIN "$connect" ;;
  verify) verify "$file" ;;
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
