# name: kept-volumes
# restore KEPT PATH   moves the directory back, and prints `restored` unless it is gone
# purge KEPT          deletes the directory, and prints `purged` unless it is gone
set -eu
. lib/kept-volumes.sh

restore() (
  lock_store "${1%/*}"
  is_directory "$1" || exit 0
  if [ -f "$2" ] && head -c 64 "$2" | grep -qF "$LOST_VOLUME_TEXT"; then rm -- "$2"; fi
  # Even an empty directory may be the volume of another claim.
  if [ -e "$2" ] || [ -L "$2" ]; then echo occupied; exit 0; fi
  mv -T -- "$1" "$2"
  sync_directories "${2%/*}"
  rmdir -- "${1%/*}" || true
  echo restored
)

case $1 in
  restore) restore "$2" "$3" ;;
  purge) if purge "${2%/*}"; then echo purged; else [ $? = 3 ]; fi ;;
esac
