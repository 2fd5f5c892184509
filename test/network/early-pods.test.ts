// A pod that connects to the API before kube-proxy has written its rules, in network namespaces without an uplink.
import { execa } from 'execa';
import { expect, it } from 'vitest';
import { masqueradeRules } from '../../src/node/masquerade.ts';
import { makeSpec } from '../helpers/spec/spec.ts';

const spec = makeSpec();
const { apiServiceIP, podSubnet } = spec.networking;
const PODS = podSubnet.replace(/\.0\/\d+$/, '');

/** The default route leads to `lan`, with the API server. Arguments: the node's rules, and the verdict of `lan`. */
const NODE = `mount -t tmpfs tmpfs /run
attach() {
  ip netns add $1
  ip link add $1 type veth peer eth0 netns $1
  ip address add $2.1/24 dev $1
  ip link set $1 up
  ip -n $1 address add $2.2/24 dev eth0
  ip -n $1 link set eth0 up
  ip -n $1 route add default via $2.1
}
attach pod ${PODS}
attach lan 192.0.2
ip route add default via 192.0.2.2
sysctl -qw net.ipv4.ip_forward=1
echo "$1" | nft -f -
ip -n lan address add ${apiServiceIP}/32 dev eth0
ip netns exec lan nft "table ip lan { chain stray { type filter hook input priority 0; ip daddr ${apiServiceIP} $2; }; }"
nft 'table ip proxy { chain services { type nat hook prerouting priority -100; counter; }; }'

mkfifo /run/listening
ip netns exec lan python3 -uc 'import signal, socket; s = socket.create_server(("", 6443)); print(); signal.pause()' > /run/listening &
trap "kill $!" EXIT
read -r _ < /run/listening
ip netns exec pod bash -c 'exec 3<>/dev/tcp/${apiServiceIP}/443 && echo connected' &
while nft list table ip proxy | grep -q 'packets 0 '; do sleep 0.1; done
nft add rule ip proxy services ip daddr ${apiServiceIP} tcp dport 443 dnat to 192.0.2.2:6443
wait $!`;

async function connect(rules: string, verdict: string): Promise<string> {
  const argv = ['--net', '--mount', 'sh', '-ec', NODE, 'node', rules, verdict];
  const { stdout, stderr } = await execa('unshare', argv, { reject: false, env: { LC_ALL: 'C' } });
  return stdout + stderr;
}

it.each(['reject', 'drop'])('the first connection succeeds where the router would %s it', async (verdict) => {
  expect(await connect(masqueradeRules(spec), verdict)).toBe('connected');
});

it('the connection fails with masquerading alone', async () => {
  expect(await connect(masqueradeRules(spec).replace(/.* drop\n/, ''), 'reject')).toContain('Connection refused');
});
