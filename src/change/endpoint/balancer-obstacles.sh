# name: balancer-obstacles
# Prints what is in the way of quorate's load balancer: `owner WHAT`, `program NAME`, `port PORT PROGRAM` and
# `address IP MAC`, separated by tabs. Arguments: new virtual IPs, then ports, each list one argument. Without ports,
# only the addresses are checked.
set -eu
is_ours() { head -n 1 "$1" 2>/dev/null | grep -q '^# Written by quorate'; }
if [ -n "$2" ]; then
  listeners=$(ss -Hltnp)
  if ! is_ours "$HAPROXY_CONFIG_PATH"; then
    # The package's own file serves nothing.
    if grep -Eqs '^[[:space:]]*(frontend|listen|backend)[[:space:]]' "$HAPROXY_CONFIG_PATH"; then
      printf 'owner\t%s\n' "$HAPROXY_CONFIG_PATH"
    elif systemctl is-active --quiet haproxy.service && echo "$listeners" | grep -q '"haproxy"'; then
      printf 'owner\thaproxy.service\n'
    fi
  fi
  if ! is_ours "$KEEPALIVED_CONFIG_PATH"; then
    if [ -s "$KEEPALIVED_CONFIG_PATH" ]; then
      printf 'owner\t%s\n' "$KEEPALIVED_CONFIG_PATH"
    elif systemctl is-active --quiet keepalived.service; then
      printf 'owner\tkeepalived.service\n'
    fi
  fi
  for program in haproxy keepalived socat; do
    command -v "$program" >/dev/null || command -v apt-get >/dev/null || printf 'program\t%s\n' "$program"
  done
  own=-
  ! is_ours "$HAPROXY_CONFIG_PATH" || own=haproxy
  for port in $2; do
    # A listener at one other address leaves the port free at the virtual IP.
    echo "$listeners" | awk -v port="$port" -v own="$own" '
      $4 == "*:" port || $4 == "0.0.0.0:" port { split($6, part, "\""); if (part[2] != own) print "port\t" port "\t" part[2] }'
  done
fi
for address in $1; do
  if [ -n "$(ip -o -4 addr show to "$address")" ]; then
    printf 'address\t%s\n' "$address"
    continue
  fi
  # A datagram to the discard port makes the kernel send an ARP request, which no firewall hides from.
  ip neigh flush to "$address"
  # shellcheck disable=SC2016 # the inner shell expands it
  bash -c 'echo > "/dev/udp/$0/9"' "$address" 2>/dev/null || true
  sleep $((2 * TIME_FACTOR))
  ip -4 neigh show to "$address" | awk '$4 == "lladdr" { print "address\t" $1 "\t" $5 }'
done
