import { expect, it } from 'vitest';
import { resultOf } from '../../../../../src/cluster/findings/condition.ts';
import { addressesUnique } from '../../../../../src/cluster/health/network/address-conflicts.ts';
import askByArp from '../../../../../src/cluster/network/ask-by-arp.pl';
import { fixedAddresses, sharedAddresses } from '../../../../../src/cluster/observe/address-owners.ts';
import { shellQuote } from '../../../../../src/core/text.ts';
import { situationsOf } from '../../../../../src/diagnosis/situations.ts';
import { unexplainedProblems } from '../../../../../src/diagnosis/unexplained.ts';
import { inNamespaces } from '../../../../helpers/machines/namespaces.ts';
import { healthyCluster, type Seen } from '../../../../helpers/observed.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';
import { withFacts } from '../../../change/up/scenario.ts';

const spec = makeSpec();
const healthy = await healthyCluster(spec);
const VIP = spec.endpoint.vip ?? '';
const SERVICE = '10.88.0.200';
const [CP1 = '', CP2 = ''] = spec.machines.map(({ address }) => address);
const MACS = new Map(Object.entries({ a: 'cp1', a2: 'cp1', b: 'cp2', w: 'w1' }));

function holding(seen: Seen, name: string, address: string, state?: string): Seen {
  return withFacts(seen, name, ({ addresses }) => ({
    addresses: [...addresses, address],
    vrrpStates: state === undefined ? {} : { [address]: state },
  }));
}

function answering(macs: Readonly<Record<string, readonly string[]>>, errors: readonly string[] = []): Seen {
  const wanted = [...fixedAddresses(spec), { address: SERVICE, of: 'service', name: 'shop/web' } as const];
  const answers = Object.entries(macs).flatMap(([address, all]) => all.map((mac) => ({ address, mac })));
  const addresses = { total: 7, answered: 7, errors, shared: sharedAddresses(wanted, answers, MACS) };
  return { ...healthy, inspection: { addresses } };
}

const commandsFor = (seen: Seen) => situationsOf(spec, seen).map(({ command }) => command);
const flush = (name: string, address: string) => `quorate machine exec ${name} -- ip -4 address flush to ${address}/32`;

it.each([
  ['cp3', 'BACKUP', true],
  ['w1', undefined, true],
  ['cp3', 'MASTER', false],
  ['cp3', undefined, false],
])('the virtual IP on %s in state %s is a leftover: %s', (name, state, isLeftover) => {
  const seen = { ...holding(holding(healthy, 'cp1', VIP, 'MASTER'), name, VIP, state), vipHolders: ['cp1', name] };
  expect(commandsFor(seen)).toEqual(isLeftover ? [flush(name, VIP)] : []);
  const left = unexplainedProblems(spec, seen, situationsOf(spec, seen));
  expect(left.some(({ condition }) => condition === 'vip')).toBe(!isLeftover);
});

it('the address of a machine or Service is removed from another machine', () => {
  expect(commandsFor(holding(healthy, 'w1', CP2))).toEqual([flush('w1', CP2)]);
  expect(commandsFor(holding(answering({ [SERVICE]: ['w', 'b'] }), 'cp2', SERVICE))).toEqual([flush('cp2', SERVICE)]);
});

it.each([
  [SERVICE, 'Service shop/web'],
  [VIP, 'the virtual IP'],
  [CP1, 'the address of cp1'],
])('another device at %s is named', (address, what) => {
  const seen = answering({ [address]: ['a', '02:00:00:00:00:09'] });
  expect(resultOf(addressesUnique, spec, seen).state).toBe('failed');
  expect(situationsOf(spec, seen)).toMatchObject([
    { title: expect.stringContaining(what), found: [expect.stringContaining('02:00:00:00:00:09')] },
  ]);
});

it('a second interface and proxy ARP are no conflict, and a failed probe is no proof', () => {
  const seen = answering({ [CP1]: ['a', 'a2', 'router'], [CP2]: ['b', 'router'], [VIP]: ['a', 'router'] });
  expect(resultOf(addressesUnique, spec, seen).state).toBe('ok');
  expect(resultOf(addressesUnique, spec, answering({}, ['cp1: timed out'])).state).toBe('unknown');
});

it('the probe hears each owner and claims no address, and the repair removes only the shared address', async ({
  skip,
}) => {
  if ((await inNamespaces('mount -t sysfs sysfs /sys; ip link add lan type bridge')).failed) skip();
  const { stdout, stderr } = await inNamespaces(`
    mount -t sysfs sysfs /sys
    ip link add lan up type bridge
    ip address add 192.0.2.3/24 dev lan
    for n in 1 2; do
      ip netns add host$n
      ip link add port$n up master lan type veth peer name eth0 address 02:00:00:00:00:0$n netns host$n
      ip -n host$n link set eth0 up
      ip netns exec host$n sh -c 'cd /proc/sys/net/ipv4/conf/all; echo 2 > arp_ignore; echo 1 > rp_filter'
      ip -n host$n address add 192.0.2.$n/24 dev eth0
      ip -n host$n address add 192.0.2.9/24 dev eth0
    done
    until [ "$(bridge link | grep -c forwarding)" = 2 ] && ip link show lan | grep -q 'state UP'; do sleep 0.1; done
    ask() { perl -e ${shellQuote(askByArp)} lan "$@" | sort; }
    ask 192.0.2.3
    ask 192.0.2.9 192.0.2.8 192.0.2.3
    ip -n host2 -4 address flush to 192.0.2.9/32
    ask 192.0.2.9 192.0.2.2
    ip -n host2 -4 neighbour | cut -d ' ' -f 1`);
  const owner = (host: number, mac: number) => `owner\t192.0.2.${host}\t02:00:00:00:00:0${mac}`;
  // A host learns no neighbour from a request without a sender's address, which dhcpcd takes for a conflict.
  expect(stdout.split('\n'), stderr).toEqual([owner(9, 1), owner(9, 2), owner(2, 2), owner(9, 1), '192.0.2.3']);
});
