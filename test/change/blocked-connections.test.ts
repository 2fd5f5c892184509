// The probes of a change against real nftables rules, in network namespaces without an uplink.
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { requireEtcdConnections } from '../../src/change/lifecycle/join-connections.ts';
import { RunState } from '../../src/change/plan/run-state.ts';
import { inspectMachine } from '../../src/cluster/machines/machine-facts.ts';
import { silentContext } from '../../src/core/context.ts';
import { runCommand } from '../../src/core/processes/command.ts';
import { machineProblems } from '../../src/doctor/machines/index.ts';
import { probeMachines } from '../../src/doctor/machines/probes.ts';
import { createFleet } from '../../src/machines/fleet.ts';
import type { Machine } from '../../src/machines/machine.ts';
import { firewallRules } from '../../src/node/network/network.ts';
import type { MachineSpec } from '../../src/spec/types.ts';
import { API_DOWN, healthyCluster, type Seen } from '../helpers/observed.ts';
import { makeSpec } from '../helpers/spec/spec.ts';
import { clusterWith, NEW_HOST } from '../unit/doctor/cluster-with.ts';

const ctx = silentContext();
const before = makeSpec({ driver: 'ssh', controlPlanes: 1, workers: 0 });
const spec = makeSpec({ driver: 'ssh', workers: 0 });
const namespace = (name: string) => `quorate-${process.pid}-${name}`;
const sh = (name: string, script: string, input = '') =>
  execa('ip', ['netns', 'exec', namespace(name), 'sh', '-ec', script], { input });

function inside({ name, address }: MachineSpec): Machine {
  const exec: Machine['exec'] = (context, argv, options) =>
    runCommand(context, ['ip', 'netns', 'exec', namespace(name), ...argv], options);
  return { name, address, exec } as Machine;
}

const fleet = createFleet(spec, () => ({ kind: 'ssh', machine: (_spec, machine) => inside(machine) }));
const NAMES = ['switch', 'cp1', 'cp2', 'cp3'];
let observed: Seen;

beforeAll(async () => {
  for (const name of NAMES) await execa('ip', ['netns', 'add', namespace(name)]);
  await sh('switch', 'ip link add br0 up type bridge');
  for (const { name, address } of spec.machines) {
    await sh('switch', `ip link add ${name} up master br0 type veth peer name host0 netns ${namespace(name)}`);
    await sh(name, `ip address add ${address}/24 dev host0; ip link set host0 up; ip link set lo up`);
  }
  await sh('cp1', 'nft -f -', firewallRules(before));
  const [one, three] = [await healthyCluster(before), await clusterWith(spec, () => NEW_HOST)];
  observed = { ...one, machines: { ...three.machines, ...one.machines } };
});
afterAll(() => Promise.allSettled(NAMES.map((name) => execa('ip', ['netns', 'delete', namespace(name)]))));

async function filter(name: string, hook: string, rules: string): Promise<void> {
  const chain = `type filter hook ${hook} priority 0; ct state established,related accept; ${rules};`;
  await sh(name, 'nft -f -', `table ip owner { chain rules { ${chain} }; }\n`);
  onTestFinished(async () => void (await sh(name, 'nft delete table ip owner')));
}

async function problems(seen: Parameters<typeof probeMachines>[1]['observed'] = observed): Promise<string[]> {
  return machineProblems(await probeMachines(ctx, { fleet, observed: seen }))
    .filter(({ id }) => id === 'machine-reachability')
    .map(({ state, evidence }) => `${state}: ${evidence}`);
}

describe('two new control planes of a built cluster', () => {
  it("are not held up by quorate's own firewall", async () => {
    expect(await problems()).toEqual([]);
  });

  it.each([
    ['cp3', 'input', 'ip saddr 10.88.0.12 tcp dport 2380 drop', /cp3 is unreachable from cp2 on port 2380$/],
    ['cp3', 'input', 'tcp dport 2379 reject', /cp3 is unreachable from cp1, cp2 on port 2379$/],
    ['cp1', 'input', 'tcp dport 6443 reject with icmp type host-prohibited', /cp1 .* cp2, cp3 on port 6443$/],
    ['cp2', 'input', 'meta l4proto != tcp drop', /cp2 is unreachable .* on port 8472\/udp and by VRRP$/],
    ['cp2', 'output', 'udp dport 8472 drop', /cp3 is unreachable from cp2 on port 8472\/udp$/],
  ])('are refused if %s has in %s: %s', async (name, hook, rule, says) => {
    await filter(name, hook, rule);
    expect(await problems()).toEqual([expect.stringMatching(`^failed: ${says.source}`)]);
  });

  it('get only a warning while the API is down', async () => {
    await filter('cp3', 'input', 'tcp dport 2380 drop');
    expect(await problems({ ...observed, kube: API_DOWN })).toEqual([expect.stringMatching(/^warning: cp3 .* 2380/)]);
  });

  it('join etcd only when they reach its member, or as a repair', async () => {
    const check = (mode: 'normal' | 'repair') =>
      requireEtcdConnections(ctx, { fleet, run: new RunState(mode) }, observed, spec.machines.slice(1));
    await sh('cp1', 'nft -f -', firewallRules(spec));
    await check('normal');
    await filter('cp1', 'input', 'ip saddr 10.88.0.13 tcp dport 2380 drop');
    await expect(check('normal')).rejects.toThrow(/added: cp3 does not reach port 2380 of cp1$/);
    await check('repair');
  });
});

it("finds the port of an owner's flannel", async () => {
  await sh('cp1', 'ip link add flannel.1 up type vxlan id 1 local 10.88.0.11 dev host0 dstport 4789');
  const request = { onlyNew: false, ports: [], targets: [], diskMs: 0 };
  const { inspection } = await inspectMachine(ctx, fleet.machine('cp1'), { request });
  expect(inspection?.tunnels).toEqual([{ port: 4789, address: '10.88.0.11' }]);
});
