import { expect, it, vi } from 'vitest';
import { noteOf } from '../../../../src/cluster/findings/views.ts';
import { EMPTY_OBSERVATION } from '../../../../src/cluster/observed.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { sharing } from '../../../../src/core/sharing.ts';
import { differences, hazards, profileOf, uncomparedAreas } from '../../../../src/diagnosis/peers/compare.ts';
import { compareWithPeers } from '../../../../src/diagnosis/peers/gather.ts';
import { hazardNotes } from '../../../../src/diagnosis/peers/notes.ts';
import { createFleet } from '../../../../src/machines/fleet.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { broken, healthy, type Recorded } from './recorded.ts';

const spec = makeSpec({ prefix: '10.87.63' });
const all = Object.values(healthy).map(({ facts }) => facts);
const profile = ({ facts, output }: Recorded = expect.fail()) => {
  const machine = spec.machines.find(({ name }) => name === facts.hostname) ?? expect.fail();
  return profileOf(spec, { machine, facts }, all, output);
};
const PEERS = Object.values(healthy).map((one) => profile(one));
const others = (own: (typeof PEERS)[number]) => PEERS.filter(({ machine }) => machine !== own.machine);
const compare = (own: (typeof PEERS)[number], peers = others(own)) =>
  differences(own, peers, { text: '', isNetwork: false });
const edited = (name: string, from: RegExp, to: string, facts = {}) => {
  const own = healthy[name] ?? expect.fail();
  expect(own.output).toMatch(from);
  return profile({ facts: { ...own.facts, ...facts }, output: own.output.replace(from, to) });
};

it('healthy machines differ in nothing, even from a single peer of another role', () => {
  for (const own of PEERS) {
    expect(uncomparedAreas(own, others(own))).toEqual([]);
    expect(others(own).flatMap((peer) => compare(own, [peer]))).toEqual([]);
  }
});

it.each([
  ['table', /^only here: nftables table ip t \(.*length > 1000 drop\)$/],
  ['rule', /^only here: policy rule 100: .* prohibit$/],
  ['noexec', /^only here: mount \/opt\/cni\/bin .*noexec/],
  ['dropIn', /site\.conf \(HTTPS_PROXY; LimitNOFILE=8\)$/],
  ['mtu', /^the MTU of host0 is 1200 here, and 1500/],
  ['cni', /00-calico\.conflist/],
  ['iptables', /policy DROP in chain FORWARD/],
])('the fault comes first, without secrets: %s', (name, text) => {
  const found = compare(profile(broken[name]));
  expect(found[0]?.text).toMatch(text);
  expect(JSON.stringify(found)).not.toContain('hunter2');
});

it("another device name, a limit that follows from size, and the peers' own disagreement are harmless", () => {
  const networks = [{ device: 'ens5', cidr: '10.87.63.0/24' }];
  expect(compare(edited('w1', /host0/g, 'ens5', { interface: 'ens5', networks }))).toEqual([]);
  const pids = (limit: number) => compare(edited('w1', /(?<=pid_max = )\d+/, String(limit), { cpus: 8 }));
  expect([pids(1_048_576), pids(500)]).toMatchObject([[], [{ area: 'kernel settings' }]]);
  const resolver = (name: string, address: string) => edited(name, /192\.0\.2\.53/, address);
  expect(compare(resolver('cp1', '192.0.2.1'))).toMatchObject([{ area: 'resolvers' }]);
  expect(compare(resolver('cp1', '192.0.2.1'), [resolver('cp2', '192.0.2.2'), profile(healthy.cp3)])).toEqual([]);
});

it('a command that failed is reported, and is no difference', () => {
  const own = edited('w1', /@routes\n[^@]*@exit 0/, '@routes\n@exit 137');
  expect([compare(own), uncomparedAreas(own, others(own))]).toEqual([[], ['routes']]);
});

/** On all machines of a cluster in which one has changed. */
function hazardsWith(changed: (typeof PEERS)[number]): readonly string[] {
  const cluster = [changed, ...others(changed)];
  return cluster.flatMap((own) => {
    const peers = cluster.filter((peer) => peer !== own);
    return hazards(own, peers).map(({ area }) => `${own.machine.name} ${area}`);
  });
}

const startOf = (section: string): RegExp => new RegExp(`(?<=@${section}\n)`);
const table = (name: string, rule: string): string => `table ip ${name} {\n\tchain in {\n\t\t${rule}\n\t}\n}\n`;

it.each([
  ['table', 'firewall'],
  ['iptables', 'firewall'],
  ['rule', 'routes'],
  ['noexec', 'mounts'],
  ['mtu', 'links'],
  ['cni', 'files'],
])('a recorded fault is a hazard of its own machine only: %s', (name, area) => {
  const own = profile(broken[name]);
  expect(new Set(hazardsWith(own))).toEqual(new Set([`${own.machine.name} ${area}`]));
});

it.each([
  ['routes', startOf('routes'), 'blackhole 192.0.2.0/24\n'],
  ['routes', /^default via .*\n/m, ''],
  ['links', startOf('qdiscs'), 'qdisc tbf 1: dev host0 root rate 8Kbit\n'],
  ['free space', startOf('space'), '99% 1% /var/log\n'],
  ['resolvers', /^\/etc\/resolv.conf:nameserver.*\n/m, ''],
  ['kernel settings', /(?<=ip_forward = )1/, '0'],
  ['kernel settings', /(?<=pid_max = )\d+/, '500'],
  ['kernel settings', /(?<=ip_local_port_range = ).*/, '40000\t40010'],
  ['services', startOf('unit-files'), 'kubelet.service masked enabled\n'],
])('a hazard in %s is found on one of two workers, and on a control plane: %s', (area, from, to) => {
  for (const name of ['w1', 'cp2']) expect(hazardsWith(edited(name, from, to))).toEqual([`${name} ${area}`]);
});

it.each([
  ['the virtual IP', startOf('nftables'), table('keepalived', 'ip daddr @vips drop')],
  ['a Service without endpoints', startOf('nftables'), table('kube-proxy', 'tcp dport 30080 reject')],
  ['a kubelet that is starting', /^-A KUBE-FIREWALL.*\n/m, ''],
  ['no pods', /^.* dev veth.*\n/gm, ''],
  ['a full volume of a pod', startOf('space'), '100% 1% /var/lib/kubelet/pods/1/volumes/a\n'],
  ['a disk of its own', startOf('mounts'), '1 1 7:0 / /var/lib/etcd rw,noexec - ext4 /dev/loop0 rw\n'],
  ['a rule that accepts', startOf('nftables'), table('site', 'tcp dport 22 accept comment "never drop this"')],
  ['a suspended editor', startOf('processes'), 'T 812 vim\n'],
  ['a higher limit', /(?<=pid_max = )\d+/, '99999999'],
])('%s is no hazard', (_what, from, to) => {
  for (const name of ['w1', 'cp2']) expect(hazardsWith(edited(name, from, to))).toEqual([]);
});

it('reads each machine once, notes a hazard, and warns of what is unreadable', async () => {
  const outputs: Readonly<Record<string, string | undefined>> = {
    w1: healthy.w1?.output.replace(startOf('nftables'), table('site', 'tcp dport 443 drop')),
    w2: healthy.w2?.output.replace(/@resolvers\n[^@]*@exit 0/, '@resolvers\n@exit 1'),
  };
  const answer = vi.fn((_command, { spec: { name } }) => ({ stdout: outputs[name] ?? healthy[name]?.output }));
  const driver = createFakeDriver({ power: 'running', rules: [{ when: ['sh'], answer }] });
  const fleet = createFleet(spec, () => driver);
  const machines = all.map((facts) => [facts.hostname, { name: facts.hostname, state: 'running', facts }] as const);
  const observed = { ...EMPTY_OBSERVATION, machines: Object.fromEntries(machines) };
  const [suspect = expect.fail(), ...rest] = spec.machines;
  const emit = vi.fn();
  const notes = await sharing({ ...silentContext(), emit }, async (ctx) => {
    await compareWithPeers(ctx, fleet, observed, [{ machine: suspect, text: '', isNetwork: false }], rest);
    return hazardNotes(ctx, fleet, observed, rest).then((all) => all.map(noteOf));
  });
  expect(answer).toHaveBeenCalledTimes(5);
  expect(notes).toMatchObject([
    { id: 'differs-from-peers', fix: 'quorate machine exec w1 -- nft delete table ip site' },
  ]);
  expect(emit.mock.calls.filter(([code]) => code === 'warning')).toEqual([
    ['warning', { text: expect.stringContaining('incomplete for w2: resolvers: a file is unreadable') }],
  ]);
});
