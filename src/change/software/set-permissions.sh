# name: set-permissions
# Gives files and directories back to root. Arguments: pairs of a mode and a path.
set -eu
while [ $# -gt 0 ]; do
  if [ -e "$2" ] && [ ! -L "$2" ]; then
    chown -h -- 0 "$2"
    chmod -- "$1" "$2"
  fi
  shift 2
done
