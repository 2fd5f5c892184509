#!/bin/sh
# Written by quorate. Sends this control plane's connections to the endpoint to its own API server while that one is
# ready. Otherwise they go to the load balancer. The file in its argument gets the loaded rules, for `quorate plan`.
set -u
# In other locales, `sort -u` of uutils takes 10.0.1.11 and 10.0.11.1 for the same line.
export LC_ALL=C

# redirect ADDRESSES: separated by commas. Without any, nothing is redirected.
redirect() {
  rule=
  [ -z "$1" ] || rule="ip daddr { $1 } tcp dport $ENDPOINT_PORT dnat to $OWN_SERVER"
  nft -f - <<EOT
table ip quorate_own_server
delete table ip quorate_own_server
table ip quorate_own_server {
  chain output {
    type nat hook output priority -100;
    $rule
  }
  chain prerouting {
    type nat hook prerouting priority -100;
    $rule
  }
}
EOT
}

current=
while :; do
  wanted=
  if curl -sf -o /dev/null --noproxy '*' --max-time 2 --cacert "$AUTHORITY_PATH" "https://$OWN_SERVER/readyz"; then
    found=$(timeout 2 getent ahostsv4 "$ENDPOINT_HOST" | awk '$2 == "STREAM" { print $1 }' | sort -u | paste -sd , -)
    # While no name server answers, the last addresses are kept.
    wanted=${found:-$current}
  fi
  if [ "$wanted" != "$current" ] && redirect "$wanted"; then
    current=$wanted
    [ $# = 0 ] || nft -s list table ip quorate_own_server > "$1"
  fi
  sleep 2
done
