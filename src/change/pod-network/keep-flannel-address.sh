# name: keep-flannel-address
# Runs before Cilium's agent starts: it compiles all its programs again whenever the machine's addresses change.
set -eu
. lib/flannel-address.sh
keep_flannel_address
