# name: start-software
# Makes a new node's runtime and kernel settings take effect. Arguments: the runtime's unit, its socket, `restart` if
# it has new settings, then the new files in modules-load.d and sysctl.d.
set -eu
unit=$1 socket=$2 verb=$3
shift 3
for path; do
  case $path in
    # A module may be built into this kernel.
    /etc/modules-load.d/*) sed -n 's/^\([a-z][a-z0-9_-]*\) *$/\1/p' "$path" | xargs -r modprobe -a || true ;;
    /etc/sysctl.d/*) sysctl -q -e -p "$path" ;;
  esac
done
systemctl daemon-reload
systemctl enable --quiet kubelet.service
if [ -n "$unit" ]; then
  systemctl enable --quiet "$unit.service"
  systemctl "$verb" "$unit.service"
fi
for _ in $(seq $((60 * TIME_FACTOR))); do
  [ ! -S "$socket" ] || exit 0
  sleep 1
done
echo "the container runtime does not listen on $socket" >&2
exit 1
