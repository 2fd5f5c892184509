# ancestors: this process and its ancestors except init; they carry the operator's connection. (/proc/self is the
# process that opens it.)
ancestors() {
  read -r pid _ </proc/self/stat
  while [ "$pid" -gt 1 ]; do
    echo "$pid"
    pid=$(sed -n 's/^PPid:[[:space:]]*//p' "/proc/$pid/status")
  done
}

# ssh_ports: the ports of the machine's SSH server, as a set for nft(8). The operator may dial another port (NAT). sshd
# puts the real port in SSH_CONNECTION, which is read from the ancestor processes because scripts run in a clean
# environment.
ssh_ports() {
  ports=$({
    for pid in $(ancestors); do tr '\0' '\n' <"/proc/$pid/environ" || true; done |
      sed -n 's/^SSH_CONNECTION=.* \([0-9][0-9]*\)$/\1/p'
    sshd -T | sed -n 's/^listenaddress .*:\([0-9][0-9]*\).*/\1/p'
  } 2>/dev/null | sort -u | paste -s -d ,)
  echo "${ports:-22}"
}
