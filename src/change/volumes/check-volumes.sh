# name: check-volumes
# Prints the paths of volumes that this machine does not have. Input: a line for each volume, with `check` or `block`, a
# space and the path. `block` puts a file in the place of a missing directory, so that the kubelet cannot create it.
set -eu
while read -r mode path; do
  if [ -d "$path" ] || [ -b "$path" ]; then continue; fi
  # A hostPath volume may be a file or a socket.
  if [ -e "$path" ] && ! { [ -f "$path" ] && head -c 64 "$path" | grep -qF "$LOST_VOLUME_TEXT"; }; then continue; fi
  printf '%s\n' "$path"
  if [ "$mode" = block ] && [ ! -e "$path" ] && [ ! -L "$path" ]; then
    # shellcheck disable=SC2174 # only the parent of volumes keeps the host's users out
    mkdir -p -m 700 "${path%/*}/"
    echo "$LOST_VOLUME_TEXT. To use it again, replace this file by a directory with its data." > "$path"
  fi
done
