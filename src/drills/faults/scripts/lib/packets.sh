# Drops packets silently, as a dead switch would.
table=quorate_drill_$(echo "$FAULT_ID" | tr - _)

# drops saddr|daddr: the rules for $PEERS (all if empty), for TCP to $PORT (any if empty), for $PERCENT of the packets.
drops() {
  peers=${PEERS:+"ip $1 { $PEERS } "}
  chance=
  [ "$PERCENT" -ge 100 ] || chance="numgen random mod 100 < $PERCENT "
  if [ -z "$PORT" ]; then
    echo "$peers${chance}drop"
    return
  fi
  echo "${peers}tcp dport $PORT ${chance}drop"
  # With DIRECTION=both, responses from the port are dropped as well.
  [ "$DIRECTION" != both ] || echo "${peers}tcp sport $PORT ${chance}drop"
}

# chain HOOK iifname|oifname dport|sport saddr|daddr: where packets enter and leave the machine, so traffic of pods is
# hit as well; before conntrack (-200) and the machine's own rules. Loopback and traffic inside the machine stay. So do
# SSH, which the operator may need, and neighbour discovery.
chain() {
  cat <<EOT
  chain $1 {
    type filter hook $1 priority -310; policy accept;
    $2 != "$device" accept
    tcp $3 { $(cat "$FAULT_DIR/ssh-ports") } accept
    icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept
    $(drops "$4")
  }
EOT
}

# A machine that hears no VRRP takes the virtual IP, and would attract clients by ARP, which inet tables do not see. So
# its ARP for the virtual IP is dropped where it leaves the device, if Linux is 5.16 or newer.
silence_virtual_ip() {
  nft -f - 2>/dev/null <<EOT || true
table netdev $table {
  chain egress {
    type filter hook egress device "$device" priority 0; policy accept;
    arp saddr ip $VIRTUAL_IP drop
  }
}
EOT
}

drop_packets() {
  device=$(device_of "$ADDRESS")
  [ -n "$PEERS" ] || [ "$DIRECTION" = input ] || [ -z "$VIRTUAL_IP" ] || silence_virtual_ip
  nft -f - <<EOT
table inet $table {
$([ "$DIRECTION" = output ] || chain prerouting iifname dport saddr)
$([ "$DIRECTION" = input ] || chain postrouting oifname sport daddr)
}
EOT
}
