// Who reaches pods and ClusterIPs, with real packets between network namespaces: once with nftables, once with tc.
import { execa } from 'execa';
import { describe, expect, it } from 'vitest';
import { shellQuote } from '../../../../src/core/text.ts';
import { firewall } from '../../../../src/node/network/network.ts';
import { filterScript, watchFilterScript } from '../../../../src/node/network/source-filter.ts';
import { sourceEnforcerOf } from '../../../../src/spec/network/allowed-sources.ts';
import type { ClusterSpec, Networking } from '../../../../src/spec/types.ts';
import { hasProgram } from '../../../helpers/machines/programs.ts';
import { ciliumNetworking, makeMachine, makeSpec } from '../../../helpers/spec/spec.ts';

const NODE = makeMachine({ name: 'w1', role: 'worker', address: '192.0.2.11', address6: '2001:db8::11' });
const PEER = makeMachine({ name: 'cp1', address: '192.0.2.12', address6: '2001:db8::12' });

function specWith(networking: Partial<Networking>): ClusterSpec {
  const base = makeSpec();
  const subnets = { podSubnet: '10.42.0.0/16', serviceSubnet: '10.43.0.0/16' };
  const more = { podSubnetV6: 'fd42::/56', serviceSubnetV6: 'fd43::/112' };
  const allowedSources = ['192.0.2.128/25', '192.0.2.130/32', '2001:db8::1:0/112'];
  return {
    ...base,
    machines: [NODE, PEER],
    networking: { ...base.networking, allowedSources, ...networking, ...subnets, ...more },
  };
}

/** The node is this namespace. `lan` has the other machine and the neighbours, and `far` is behind a tunnel. */
const NETWORK = `set -e
mount -t tmpfs tmpfs /run; mount -t sysfs sysfs /sys
serve() { $1 socat TCP6-LISTEN:80,fork,ipv6only=0 SYSTEM:'echo $SOCAT_PEERADDR' >/dev/null 2>&1 & }
add() { where=$1 device=$2; shift 2; for one; do case $one in *:*) $where ip address add $one dev $device nodad ;; *) $where ip address add $one dev $device ;; esac; done; }
join() { ip netns add $1; ip link add name $2 up type veth peer name eth0 netns $1; ip -n $1 link set eth0 up; }
ip link set lo up
echo 1 > /proc/sys/net/ipv4/ip_forward; echo 1 > /proc/sys/net/ipv6/conf/all/forwarding
echo 0 > /proc/sys/net/ipv6/conf/default/accept_dad
join lan eth0; join pod veth0; join far flannel.1
add env eth0 192.0.2.10/24 192.0.2.11/24 2001:db8::11/64 2001:db8::10/64
add 'ip netns exec lan' eth0 192.0.2.12/24 192.0.2.99/24 192.0.2.130/24 2001:db8::12/64 2001:db8::99/64 2001:db8::1:5/64 10.42.1.2/32
add env veth0 10.42.0.1/24 fd42::1/64; add 'ip netns exec pod' eth0 10.42.0.2/24 fd42::2/64
add env flannel.1 198.51.100.1/24; add 'ip netns exec far' eth0 198.51.100.2/24
for via in lan:192.0.2.11 lan:2001:db8::11 pod:10.42.0.1 pod:fd42::1 far:198.51.100.1; do ip -n \${via%%:*} route add default via \${via#*:}; done
ip route add 10.42.1.0/24 via 192.0.2.12
nft -f - <<RULES
table inet proxy {
  chain in { type nat hook prerouting priority dstnat
    ip daddr 10.43.0.5 dnat ip to 10.42.0.2; ip6 daddr fd43::5 dnat ip6 to fd42::2
    ip daddr 192.0.2.11 tcp dport 30080 dnat ip to 10.42.0.2:80; ip6 daddr 2001:db8::11 tcp dport 30080 dnat ip6 to [fd42::2]:80
  }
  chain out { type nat hook postrouting priority srcnat; ip saddr 10.42.0.2 ip daddr 192.0.2.99 masquerade; }
}
RULES
serve 'ip netns exec pod'; serve 'ip netns exec lan'
for name in pod lan; do until ip netns exec $name ss -Hltn | grep -q :80; do sleep 0.05; done; done
`;

/** By name: the namespace, the source address and the target. */
const ALWAYS = {
  'stranger to NodePort': 'lan 192.0.2.99 192.0.2.11:30080',
  'stranger to NodePort, IPv6': 'lan [2001:db8::99] [2001:db8::11]:30080',
  'machine to pod': 'lan 192.0.2.12 10.42.0.2:80',
  'machine to pod, IPv6': 'lan [2001:db8::12] [fd42::2]:80',
  'pod of another node to pod': 'lan 10.42.1.2 10.42.0.2:80',
  'any address in a tunnel to pod': 'far 198.51.100.2 10.42.0.2:80',
  'allowed network to ClusterIP': 'lan 192.0.2.130 10.43.0.5:80',
  'allowed network to pod, IPv6': 'lan [2001:db8::1:5] [fd42::2]:80',
  'pod to stranger': 'pod 10.42.0.2 192.0.2.99:80',
};
const TO_PODS = { pod: 'lan 192.0.2.99 10.42.0.2:80', 'pod, IPv6': 'lan [2001:db8::99] [fd42::2]:80' };
const TO_SERVICES = { ClusterIP: 'lan 192.0.2.99 10.43.0.5:80', 'ClusterIP, IPv6': 'lan [2001:db8::99] [fd43::5]:80' };
const STRANGER = { ...TO_PODS, ...TO_SERVICES };

function inNetwork(script: string) {
  const flags = ['--map-root-user', '--net', '--mount', '--pid', '--fork', '--kill-child'];
  const env = { PATH: `${process.env.PATH}:/usr/sbin:/sbin` };
  return execa('unshare', [...flags, 'sh', '-c', NETWORK + script], { reject: false, env });
}

const filter = (spec: ClusterSpec, verb: string) => `sh -c ${shellQuote(filterScript(spec))} filter ${verb}\n`;

function load(spec: ClusterSpec): string {
  const rules = `printf %s ${shellQuote(firewall(spec, NODE))} | nft -f -\n`;
  return rules + (sourceEnforcerOf(spec) === 'tc' ? filter(spec, 'attach') : '');
}

function dial(path: string, seconds: number): string {
  const [namespace, source, target] = path.split(' ');
  const address = `TCP${source?.includes(':') ? 6 : 4}:${target},bind=${source},connect-timeout=${seconds}`;
  return `ip netns exec ${namespace} socat -u '${address}' - >/dev/null 2>&1`;
}

/** Only connections that should fail get a short timeout, after the others have filled the neighbour caches. */
async function expectReached(setup: string, open: object, closed: object): Promise<void> {
  const probes = (paths: object, seconds: number) =>
    `( ${Object.entries(paths)
      .map(([name, path]) => `${dial(path, seconds)} && echo '${name}' &`)
      .join('\n')}\nwait )\n`;
  const { stdout, stderr } = await inNetwork(setup + probes(open, 20) + probes(closed, 1));
  expect([stderr, stdout.split('\n').sort()]).toEqual(['', Object.keys(open).sort()]);
}

const canRun = ['nft', 'tc', 'socat'].every((name) => hasProgram(name)) && !(await inNetwork('')).failed;
const WITHOUT_PROXY = ciliumNetworking({ kubeProxyReplacement: true, routing: 'native' });

describe.runIf(canRun).concurrent('pods and ClusterIPs', () => {
  it.each([
    ['flannel', {}],
    ['Cilium without kube-proxy', WITHOUT_PROXY],
  ])('with %s are closed only to strangers', (_, networking) =>
    expectReached(load(specWith(networking)).repeat(2), ALWAYS, STRANGER),
  );

  it('of a pod network of the user: only ClusterIPs are closed', () =>
    expectReached(load(specWith({ cni: 'none' })), { ...ALWAYS, ...TO_PODS }, TO_SERVICES));

  it('are open to everybody with /0', () =>
    expectReached(load(specWith({ allowedSources: ['0.0.0.0/0', '::/0'] })), { ...ALWAYS, ...STRANGER }, {}));

  it('send the replies to a pod whose address is not translated', () =>
    expectReached(load(specWith({})), { reply: 'pod [fd42::2] [2001:db8::99]:80' }, {}));

  it('see the address in cluster.yaml of a machine with several, under native routing', async () => {
    const ask = 'socat -u TCP4:10.42.1.2:80 -\n';
    const { stdout } = await inNetwork(ask + load(specWith(WITHOUT_PROXY)) + ask);
    // 192.0.2.10, then 192.0.2.11.
    expect(stdout.match(/c000:02../g)).toEqual(['c000:020a', 'c000:020b']);
  });

  it("have a filter that runs before Cilium's, and that is missed where it is absent or outdated", async () => {
    const [spec, changed] = [specWith(WITHOUT_PROXY), specWith({ ...WITHOUT_PROXY, allowedSources: [] })];
    const accept = "bpf direct-action bytecode '1,6 0 0 0'";
    const cilium = `tc qdisc add dev eth0 clsact; tc filter add dev eth0 ingress pref 1 protocol all handle 1 ${accept}\n`;
    await expectReached(cilium + load(spec), ALWAYS, STRANGER);
    const missing = (one: ClusterSpec) => `echo "[$(${filter(one, 'missing')})]"\n`;
    const steps = [missing(spec), load(spec), missing(spec), missing(changed), filter(spec, 'detach'), missing(spec)];
    const { stdout } = await inNetwork(`${cilium}${steps.join('')}tc filter show dev eth0 ingress | grep -c bytecode`);
    expect(stdout.split('\n')).toEqual(['[eth0]', '[]', '[eth0]', '[eth0]', '1']);
  });
});

describe.runIf(canRun).concurrent('a filter that is deleted', () => {
  const spec = specWith(WITHOUT_PROXY);
  /** /run/runs gets a line for each run of the filter's script. */
  const WATCH = `printf %s ${shellQuote(filterScript(spec))} > /run/script
echo 'sh /run/script "$@"; echo >> /run/runs' > /run/filter; chmod +x /run/filter; : > /run/runs
await() { until [ -z "$(sh /run/script missing)" ]; do sleep 0.05; done; }
sh -c ${shellQuote(watchFilterScript())} watch /run/filter 2>/dev/null &
await
`;

  it.each([
    ['by its handle, as Cilium does', 'tc filter delete dev eth0 ingress pref 1 protocol all handle 2 bpf'],
    ['with all filters', 'tc filter delete dev eth0 ingress'],
    ['with its qdisc', 'tc qdisc delete dev eth0 clsact'],
  ])('returns each time: %s', (_, deletion) =>
    expectReached(WATCH + `${deletion}; await\n`.repeat(3), ALWAYS, STRANGER),
  );

  it('returns to a renamed interface, with the latest sources', async () => {
    const changed = filterScript(specWith({ ...WITHOUT_PROXY, allowedSources: [] }));
    const { exitCode } = await inNetwork(`ip link add name eth1 type bridge
${WATCH}ip link set eth1 name ens5
printf %s ${shellQuote(changed)} > /run/new; mv /run/new /run/script; tc qdisc delete dev ens5 clsact; await`);
    expect(exitCode).toBe(0);
  });

  it("is attached neither for its own changes nor for those of pods' interfaces", async () => {
    const ofPod = 'tc qdisc add dev veth0 clsact; tc qdisc delete dev veth0 clsact\n';
    const settle = 'until runs=$(wc -l < /run/runs); sleep 2; [ $runs = $(wc -l < /run/runs) ]; do :; done\n';
    const { stdout } = await inNetwork(`${WATCH}${settle}: > /run/runs\n${ofPod.repeat(20)}${settle}echo $runs`);
    // On a slow host, the start of the watch can still run the script.
    expect(Number(stdout || Number.NaN)).toBeLessThan(3);
  });
});
