# name: is-operator-host
# Prints yes on the operator's host.
. lib/own-host.sh
if is_operator_host; then echo yes; fi
