# name: redirect-to-stand-ins
# Sends this machine's packets for lost etcd members to their stand-ins. etcd gives up connections to a lost host
# within seconds. Arguments: this machine's address, etcd's peer port, then for each stand-in the lost member's address
# and the stand-in's port.
set -eu
here=$1
port=$2
shift 2
nft -f - <<EOT
table inet quorate_stand_in
delete table inet quorate_stand_in
table inet quorate_stand_in {
  chain output {
    type nat hook output priority -100;
  }
}
EOT
while [ $# -gt 0 ]; do
  nft add rule inet quorate_stand_in output ip daddr "$1" tcp dport "$port" dnat ip to "$here:$2"
  shift 2
done
