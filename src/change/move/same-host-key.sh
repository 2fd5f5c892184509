# name: same-host-key
# Prints `same` if an SSH server has one of this machine's host keys. It does not log in. Arguments: address, port.
set -eu
ssh-keyscan -T $((5 * TIME_FACTOR)) -p "$2" "$1" 2>/dev/null | while read -r _ type key; do
  if grep -qsF "$type $key" /etc/ssh/ssh_host_*_key.pub; then
    echo same
    break
  fi
done
