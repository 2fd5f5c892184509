# name: end-rotation
# Removes the files of a rotation. Arguments: the certificate and the chain file of each CA.
. lib/delete.sh
set -e
can_delete "$ROTATION_DIR"
while [ $# -gt 0 ]; do
  # A self-signed CA keeps no chain file.
  ! cmp -s "$1" "$2" || rm "$2"
  shift 2
done
delete_trees "$ROTATION_DIR.ended"
# A rename ends the rotation at once, so an interrupted removal never looks like a rotation.
[ ! -d "$ROTATION_DIR" ] || mv -T "$ROTATION_DIR" "$ROTATION_DIR.ended"
delete_trees "$ROTATION_DIR.ended"
