// Which scenarios mean something on clusters of other shapes, and what they take there.
import { describe, expect, it } from 'vitest';
import { failureTolerance } from '../../../../src/cluster/etcd/quorum.ts';
import { scenarioRadius, votersLost } from '../../../../src/drills/planning/blast-radius.ts';
import { missingPrerequisite, scenarioNamed } from '../../../../src/drills/planning/select.ts';
import { targetScope } from '../../../../src/drills/planning/targets.ts';
import { SCENARIOS } from '../../../../src/drills/scenarios/index.ts';
import type { Scenario } from '../../../../src/drills/scenarios/scenario.ts';
import { type ClusterSpec, controlPlanes, etcdMachines } from '../../../../src/spec/types.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

/** Machine after machine in the next zone. */
const zoned = (spec: ClusterSpec, zones: string): ClusterSpec => ({
  ...spec,
  machines: spec.machines.map((machine, index) => ({ ...machine, zone: zones[index % zones.length] ?? '' })),
});

/** Drills look at the driver: some need machines that have a clock of their own. */
const MAIN = zoned(makeSpec({ driver: 'local' }), 'abcab');
const EXTERNAL = makeSpec({ driver: 'local', controlPlanes: 2, workers: 1, etcdMachines: 3, loadBalancers: 2 });
const FIVE_ZONES = zoned(makeSpec({ controlPlanes: 5, workers: 5 }), 'abcde');
const LAYOUTS: readonly (readonly [string, ClusterSpec])[] = [
  ['three control planes in three zones', MAIN],
  ['three control planes without zones', makeSpec({ driver: 'local', workers: 1 })],
  ['three members of etcd beside two control planes', EXTERNAL],
  ['three members of etcd beside three control planes', zoned(makeSpec({ etcdMachines: 3 }), 'abc')],
  ['five control planes in five zones', FIVE_ZONES],
  ['five control planes in three zones', zoned(makeSpec({ controlPlanes: 5 }), 'abc')],
  ['three control planes, and a zone without any', zoned(makeSpec({ workers: 1 }), 'abcd')],
];

const lackOn = (spec: ClusterSpec, name: string) => missingPrerequisite(scenarioNamed(SCENARIOS, name), spec);
const skippedOn = (spec: ClusterSpec) =>
  SCENARIOS.filter((each) => missingPrerequisite(each, spec)).map(({ name }) => name);

/** An alarm stops writes without taking a voter. */
const expectsLoss = ({ expects, faults }: Scenario) =>
  expects.some(({ metric, atMost }) => metric.name === 'acknowledged' && metric.series === 'etcd-write-*' && !atMost) &&
  faults.every(({ fault }) => fault !== 'etcd-no-space');

it('drills for applications say which switch or node the cluster lacks', () => {
  const switchedOn = { ...MAIN, services: { addresses: ['10.88.0.200'] }, gateway: true };
  const lacks = (spec: ClusterSpec) =>
    ['service-announcer-power-off', 'gateway-replica-kill'].map((name) => lackOn(spec, name));
  expect(lacks(MAIN)).toEqual(['needs spec.services.addresses in cluster.yaml', 'needs spec.gateway in cluster.yaml']);
  expect(lacks(switchedOn)).toEqual([undefined, undefined]);
  expect(lacks({ ...switchedOn, machines: MAIN.machines.slice(0, -1) })[0]).toBe(
    'needs 2 workload nodes, the cluster has 1',
  );
});

describe.each(LAYOUTS)('%s', (_name, spec) => {
  const offered = SCENARIOS.filter((scenario) => missingPrerequisite(scenario, spec) === undefined);

  it('lose their quorum in every scenario that expects it to be lost', () => {
    const tolerated = failureTolerance(etcdMachines(spec).length);
    const harmless = offered.filter((scenario) => expectsLoss(scenario) && votersLost(spec, scenario) <= tolerated);
    expect(harmless.map(({ name }) => name)).toEqual([]);
  });

  it('lose a control plane where the title says so', () => {
    const known = controlPlanes(spec).map(({ name }) => name);
    const titled = offered.filter(({ title }) => title.startsWith('A control plane '));
    expect(titled.length).toBeGreaterThan(0);
    for (const { name, faults } of titled) {
      const hit = faults.flatMap(({ target }) => targetScope(spec, target).among);
      expect(
        hit.filter((machine) => !known.includes(machine)),
        name,
      ).toEqual([]);
    }
  });
});

it('the usual cluster on this host runs all but what needs clocks, a third worker, a setting or Cilium', () => {
  const ofSettings = ['haproxy-down-nodes-ready', 'service-announcer-power-off', 'gateway-replica-kill'];
  const others = ['workers-majority-power-off', ...ofSettings, 'clock-forward', 'clock-back', 'clock-drift'];
  const ofCilium = ['cilium-agent-kill', 'cilium-agent-policy', 'cilium-operator-pause'];
  expect(skippedOn(MAIN).sort()).toEqual([...others, ...ofCilium].sort());
  expect(lackOn(MAIN, 'cilium-agent-kill')).toBe('needs cilium as the pod network, the cluster has flannel');
  expect(skippedOn({ ...MAIN, networking: { ...MAIN.networking, cni: 'cilium' } })).toEqual(others);
});

it('etcd on machines of its own is drilled as well, and not where it has to fail with a control plane', () => {
  const etcd = SCENARIOS.filter(({ family }) => family === 'etcd').map(({ name }) => name);
  expect(skippedOn(EXTERNAL).filter((name) => etcd.includes(name))).toEqual([]);
  expect(lackOn(EXTERNAL, 'control-plane-follower-power-off')).toBeUndefined();
  expect(lackOn(EXTERNAL, 'control-planes-two-power-off')).toBe(
    'must break the etcd quorum, but takes down only 0 of 3 voters here',
  );
  for (const { name, prepare } of SCENARIOS)
    if (prepare === 'gather-roles') expect(lackOn(EXTERNAL, name), name).toContain('needs stacked etcd');
});

it('two of five zones are no loss of the quorum, and three of five control planes are', () => {
  expect(lackOn(FIVE_ZONES, 'zones-two-power-off')).toBe(
    'must break the etcd quorum, but takes down only 2 of 5 voters here',
  );
  expect(lackOn(FIVE_ZONES, 'control-planes-two-power-off')).toBeUndefined();
  const taken = (name: string) => votersLost(FIVE_ZONES, scenarioNamed(SCENARIOS, name));
  expect([taken('network-split-minority'), taken('control-planes-one-back')]).toEqual([2, 3]);
});

it('a zone that may have every API server is beyond what the cluster tolerates', () => {
  const inOneZone: ClusterSpec = {
    ...EXTERNAL,
    machines: EXTERNAL.machines.map((machine) =>
      machine.role === 'control-plane' ? { ...machine, zone: 'a' } : machine,
    ),
  };
  const beyond = (spec: ClusterSpec) => scenarioRadius(spec, scenarioNamed(SCENARIOS, 'zone-power-off')).beyond;
  expect(beyond(inOneZone)).toBe('this scenario may take down every control plane');
  expect(beyond(FIVE_ZONES)).toBeUndefined();
});
