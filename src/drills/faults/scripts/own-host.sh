# name: own-host
# Reports whether this host runs the drill.
. lib/own-host.sh

if is_operator_host; then echo "this host runs the drill, and would be $FATE"; fi
