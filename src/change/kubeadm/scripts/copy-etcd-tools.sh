# name: copy-etcd-tools
# Copies etcd's tools from the image or installation of the running member, so that their version and architecture fit.
# Arguments: their names. Prints those that it did not find.
set -eu
. lib/layout.sh
discover_layout
process=$(layout_records 'component	etcd' | cut -f 1)
umask 022
mkdir -p "$TOOLS_DIR"
for name; do
  found=
  for path in "${process:+/proc/$process/root/usr/local/bin/$name}" "/usr/local/bin/$name" "/usr/bin/$name" "/opt/bin/$name"; do
    [ -f "$path" ] || continue
    install -m 755 -- "$path" "$TOOLS_DIR/.$name"
    # A wrapper script needs its surroundings, and a dynamic binary its libraries.
    [ "$(head -c 2 "$TOOLS_DIR/.$name")" != '#!' ] && "$TOOLS_DIR/.$name" version >/dev/null 2>&1 || continue
    sync -d "$TOOLS_DIR/.$name"
    mv -f "$TOOLS_DIR/.$name" "$TOOLS_DIR/$name"
    found=yes
    break
  done
  rm -f "$TOOLS_DIR/.$name"
  [ -n "$found" ] || echo "$name"
done
