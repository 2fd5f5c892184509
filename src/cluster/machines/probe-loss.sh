# name: probe-loss
# Pings each address for about a second, all at once.
# Pings to a dead neighbour stay in the send buffer until ARP gives up, and ping would wait while that is full.
for address; do
  LC_ALL=C ping -n -c "$PINGS" -i 0.02 -s 1000 -S 262144 -W 1 "$address" 2>/dev/null &
done
wait
