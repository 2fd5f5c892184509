# name: network-delay
# netem(8) delays what the machine sends by $DELAY_MS, give or take $JITTER_MS.
. lib/device.sh

# netem without arguments does nothing, and has no effect on the loopback device.
why_not() {
  if tc qdisc add dev lo root netem 2>/dev/null; then
    tc qdisc del dev lo root
  else
    echo "the kernel has no netem (sch_netem)"
  fi
}

inject() { tc qdisc add dev "$(device_of "$ADDRESS")" root netem delay "${DELAY_MS}ms" "${JITTER_MS}ms"; }

heal() {
  device=$(device_of "$ADDRESS")
  tc qdisc show dev "$device" | grep -q netem || exit 0
  tc qdisc del dev "$device" root
}

. lib/fault.sh
