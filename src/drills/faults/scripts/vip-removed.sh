# name: vip-removed
. lib/device.sh

inject() { ip addr del "$VIRTUAL_IP/32" dev "$(device_of "$ADDRESS")"; }

# Nothing to heal: keepalived notices that the address is gone.
heal() { :; }

. lib/fault.sh
