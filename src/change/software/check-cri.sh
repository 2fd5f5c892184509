# name: check-cri
# Fails with the reason unless containerd serves CRI. containerd also runs without a plugin whose settings are invalid.
# Arguments: the programs of its default runtime, which containerd looks for only when a pod starts.
plugins() { timeout $((30 * TIME_FACTOR)) ctr --connect-timeout $((5 * TIME_FACTOR))s plugins ls "$@" 2> /dev/null; }
fail() {
  echo "$1${2:+: $2}"
  exit 1
}

list=$(plugins) ||
  fail 'it does not start' "$(journalctl -b -u containerd.service -n 100 -o cat | sed -n 's/^containerd: //p' | tail -n 1)"
printf '%s\n' "$list" | grep -Eq '^io\.containerd\.grpc\.v1 +cri .* ok *$' ||
  fail 'its CRI plugin is not loaded' "$(plugins --detailed 'type==io.containerd.cri.v1' 'id==cri' |
    sed -n 's/^[[:space:]]*Message:[[:space:]]*//p' | head -n 1)"

[ $# -gt 0 ] || exit 0
own_path=$(tr '\0' '\n' < "/proc/$(systemctl show -p MainPID --value containerd.service)/environ" | sed -n 's/^PATH=//p')
for program; do
  [ -x "$(PATH=${own_path:-$PATH} command -v -- "$program")" ] ||
    fail "its default runtime needs $program, which is missing or not executable"
done
