# name: ask
# Arguments: address:port and path. Reads ids and prints `id status`, 0 for no response. One shell sends all requests: a
# command for each would cost more than all other probes.
ask() {
  status=$(printf 'GET %s HTTP/1.0\r\n\r\n' "$3" |
    timeout 1 socat -t 1 - "TCP:$2,connect-timeout=0.9" 2>/dev/null | head -n 1 | cut -d ' ' -f 2)
  printf '%s %s\n' "$1" "${status:-0}"
}
while read -r id; do ask "$id" "$1" "$2" & done
