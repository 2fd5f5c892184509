#!/bin/sh
# A client pod and Services as kube-proxy translates them. Port 80 has a live and a dead endpoint. The only endpoint of
# port 81 takes 2 s for each packet, and is masqueraded like a NodePort.
set -eu
sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.accept_dad=0
n=0
for pod in client live dead slow; do
  n=$((n + 1))
  ip netns add "$pod"
  ip -batch - <<NODE
link add name to-$pod up type veth peer eth0 netns $pod
address add 10.42.$n.1/24 dev to-$pod
address add fd42:$n::1/64 dev to-$pod nodad
NODE
  ip -n "$pod" -batch - <<POD
link set eth0 up
address add 10.42.$n.2/24 dev eth0
address add fd42:$n::2/64 dev eth0 nodad
route add default via 10.42.$n.1
route add ::/0 via fd42:$n::1
POD
done
nft -f - <<'RULES'
table inet service {
  chain choose {
    type nat hook prerouting priority dstnat;
    ip daddr 10.43.0.1 tcp dport 80 dnat ip to numgen random mod 2 map { 0: 10.42.2.2, 1: 10.42.3.2 }
    ip6 daddr fd43::1 tcp dport 80 dnat ip6 to numgen random mod 2 map { 0: fd42:2::2, 1: fd42:3::2 }
    ip daddr 10.43.0.1 tcp dport 81 dnat ip to 10.42.4.2:80
  }
  chain source { type nat hook postrouting priority srcnat; oifname "to-slow" masquerade fully-random; }
  chain power { type filter hook prerouting priority raw; iifname "to-dead" drop; }
}
RULES
listen='import os, socket
server = socket.create_server(("", 80), family=socket.AF_INET6, backlog=4096, dualstack_ipv6=True)
if os.fork() == 0:
    server.settimeout(1800)
    while True: server.accept()[0].close()'
for pod in live slow; do ip netns exec "$pod" python3 -c "$listen" </dev/null >/dev/null 2>&1; done
ping -qc1 10.42.4.2
tc -n slow qdisc add dev eth0 root netem delay 2s
