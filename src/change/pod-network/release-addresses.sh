# name: release-addresses
# Releases the pod addresses that host-local has reserved for sandboxes which are gone. Prints each one.
set -eu
cd "$IPAM_DIR/flannel"
# Listed first: a sandbox that starts later is not touched, and one that is starting has its route after the pause.
reserved=$(grep -H -m 1 '' -- [0-9a-f]*[.:]* || true)
sleep $((3 * TIME_FACTOR))
# host-local takes the same lock.
exec 9>> lock
flock -w $((30 * TIME_FACTOR)) 9
sandboxes=$(ctr -n k8s.io tasks ls -q)
routes=$(ip -4 route show && ip -6 route show)
for address in [0-9a-f]*[.:]*; do
  [ -f "$address" ] || continue
  id=
  read -r id < "$address" || true
  id=${id%[!0-9A-Za-z]}
  case $routes in "$address dev "* | *"
$address dev "*) continue ;; esac
  # A crash can leave an empty file.
  if [ -n "$id" ]; then
    case $reserved in *"$address:$id"*) ;; *) continue ;; esac
    case $sandboxes in *"$id"*) continue ;; esac
  fi
  rm -f -- "$address"
  echo "$address"
done
