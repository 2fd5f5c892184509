# name: watch-addresses
# Prints the machine's addresses, $END_OF_LIST, and then each change, which the kernel reports (rtnetlink). The monitor
# starts first, so that no change is missed.
ip -o -4 monitor address &
sleep 0.1
ip -o -4 address show
echo "$END_OF_LIST"
wait
