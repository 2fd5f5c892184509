import { describe, expect, it } from 'vitest';
import { blastRadius, scenarioRadius } from '../../../../src/drills/planning/blast-radius.ts';
import {
  derivedSeed,
  missingPrerequisite,
  planRepetitions,
  SEED_LIMIT,
  scenarioNamed,
  selectScenarios,
} from '../../../../src/drills/planning/select.ts';
import { checkNamedTarget } from '../../../../src/drills/planning/targets.ts';
import { SCENARIOS } from '../../../../src/drills/scenarios/index.ts';
import type { FaultCall, Prerequisites, Target } from '../../../../src/drills/scenarios/scenario.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { makeScenario } from '../../../helpers/drills/drill.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const CATALOGUE = [
  makeScenario({ name: 'api-server-kill', tags: ['ci'] }),
  makeScenario({ name: 'etcd-leader-kill', family: 'etcd', tags: ['ci'] }),
  makeScenario({ name: 'etcd-quorum-loss', family: 'etcd', beyondTolerance: true }),
  makeScenario({ name: 'disk-full', family: 'disk' }),
];
const names = (choice: Parameters<typeof selectScenarios>[1]) =>
  selectScenarios(CATALOGUE, choice).map(({ name }) => name);

describe('the choice of scenarios', () => {
  it('adds up names, families and suites in the order of the catalogue, and takes the excluded ones away', () => {
    expect(names({ names: ['disk-full', 'api-server-kill'] })).toEqual(['api-server-kill', 'disk-full']);
    expect(names({ families: ['etcd'], names: ['disk-full'] })).toEqual([
      'etcd-leader-kill',
      'etcd-quorum-loss',
      'disk-full',
    ]);
    expect(names({ suites: ['ci'] })).toEqual(['api-server-kill', 'etcd-leader-kill']);
    expect(names({ all: true, exclude: ['disk-full', 'etcd-quorum-loss'] })).toEqual([
      'api-server-kill',
      'etcd-leader-kill',
    ]);
  });

  it.each([
    [{ names: ['etcd-leader-kil'] }, 'DRILL_NOT_FOUND', 'did you mean etcd-leader-kill?'],
    [{ families: ['databases'] }, 'DRILL_NOT_FOUND', 'valid values: api-server, disk, etcd'],
    [{ suites: ['nightly'] }, 'DRILL_NOT_FOUND', 'valid values: ci'],
    [{ all: true, exclude: ['disk-ful'] }, 'DRILL_NOT_FOUND', 'did you mean disk-full?'],
    [{}, 'USAGE', expect.stringContaining('quorate drill list')],
    [{ names: ['disk-full'], exclude: ['disk-full'] }, 'USAGE', expect.stringContaining('quorate drill list')],
  ])('refuses %j', (choice, code, hint) => {
    expect(() => names(choice)).toThrow(expect.objectContaining({ code, hint }));
  });

  it('finds one by its name', () => {
    expect(scenarioNamed(CATALOGUE, 'disk-full').family).toBe('disk');
    expect(() => scenarioNamed(CATALOGUE, 'x')).toThrow(expect.objectContaining({ code: 'DRILL_NOT_FOUND' }));
  });

  it('says what a cluster lacks', () => {
    const needy = makeScenario({ name: 'zones', needs: { controlPlanes: 5, workers: 1, zones: 2 } });
    expect(missingPrerequisite(needy, makeSpec({ workers: 1 }))).toBe(
      'needs 5 control planes, the cluster has 3, needs 2 zones, the cluster has 0',
    );
    expect(missingPrerequisite(makeScenario({ name: 'x' }), makeSpec())).toBeUndefined();
  });

  it('says when a cluster lacks load balancers or separate clocks', () => {
    const lack = (needs: Prerequisites, spec: ClusterSpec) =>
      missingPrerequisite(makeScenario({ name: 'n', needs }), spec);
    const named = makeSpec();
    const { host, port, authority, url } = named.endpoint;
    const withoutVip = makeSpec({ overrides: { endpoint: { host, port, authority, url } } });
    const external = makeSpec({ overrides: { loadBalancer: { type: 'external' } } });
    const none = 'needs a virtual IP on cluster machines, the cluster has none';
    expect([lack({ vip: true }, withoutVip), lack({ vip: true }, external)]).toEqual([none, none]);
    expect([lack({ vip: 'control-plane' }, named), lack({ vip: true }, makeSpec({ loadBalancers: 2 }))]).toEqual([
      undefined,
      undefined,
    ]);
    expect(lack({ vip: 'control-plane' }, makeSpec({ loadBalancers: 2 }))).toBe(
      'needs the virtual IP on control planes, but separate load balancers hold it',
    );
    expect(lack({ vip: true }, makeSpec({ controlPlanes: 1 }))).toBe(
      'needs 2 machines that can hold the virtual IP, the cluster has 1',
    );
    const nginx = makeSpec({ overrides: { loadBalancer: { type: 'nginx' } } });
    expect(lack({ balancer: 'haproxy' }, nginx)).toBe('needs HAProxy, the cluster has NGINX');
    expect(lack({ balancer: 'haproxy' }, external)).toBe('needs HAProxy, the load balancer is outside the cluster');
    expect(lack({ ownClock: true }, makeSpec({ driver: 'local' }))).toContain('with its own clock');
    expect(lack({ ownClock: true, balancer: 'haproxy' }, named)).toBeUndefined();
  });
});

describe('repetitions', () => {
  it('take turns, so that a component is not killed twice in a row', () => {
    const [a, b] = CATALOGUE.slice(0, 2);
    const plan = planRepetitions(
      [a, b].flatMap((scenario) => scenario ?? []),
      2,
      7,
    );
    expect(plan.map(({ scenario, repetition }) => `${scenario.name} ${repetition}`)).toEqual([
      'api-server-kill 1',
      'etcd-leader-kill 1',
      'api-server-kill 2',
      'etcd-leader-kill 2',
    ]);
  });

  it('have seeds of their own, which depend on nothing else that runs', () => {
    const seeds = planRepetitions(CATALOGUE, 50, 7).map(({ seed }) => seed);
    expect(new Set(seeds).size).toBe(200);
    expect(seeds.every((seed) => Number.isInteger(seed) && seed >= 0 && seed < SEED_LIMIT)).toBe(true);
    const alone = planRepetitions(CATALOGUE.slice(3), 3, 7);
    expect(alone.map(({ seed }) => seed)).toEqual([1, 2, 3].map((n) => derivedSeed(7, 'disk-full', n)));
    // A published seed has to mean the same in every release.
    expect(derivedSeed(7, 'disk-full', 1)).toBe(2_581_212_879);
    expect(derivedSeed(8, 'disk-full', 1)).not.toBe(derivedSeed(7, 'disk-full', 1));
  });
});

const fault = (target: Target, fields: Partial<FaultCall> = {}): FaultCall => ({
  fault: 'machine-power-off',
  target,
  atMs: 1_000,
  forMs: 30_000,
  ...fields,
});
const radiusOf = (faults: readonly FaultCall[], spec = makeSpec(), named: readonly string[] = []) =>
  scenarioRadius(spec, makeScenario({ name: 's', faults }), named);
const ONE: Target = { pick: 'one', of: 'control-plane' };

describe('the blast radius', () => {
  it('is one voter for one of three control planes, which is allowed but leaves no tolerance', () => {
    expect(radiusOf([fault(ONE)])).toEqual({
      scenario: 's',
      title: 'Title of s',
      mayHit: ['cp1', 'cp2', 'cp3'],
      targets: ['one of cp1, cp2, cp3'],
      voters: 1,
      toleranceLeft: 0,
      clients: ['new connections are served again: at most 3.0 s'],
    });
  });

  it('has no voter for a component other than etcd', () => {
    const { voters, toleranceLeft } = radiusOf([fault(ONE, { options: { component: 'kube-scheduler' } })]);
    expect([voters, toleranceLeft]).toEqual([0, 1]);
  });

  it('has no voter for a fault that only slows a member', () => {
    const everywhere: Target = { pick: 'all', of: 'control-plane' };
    for (const name of ['api-flood', 'cpu-hog']) {
      const { voters, beyond } = radiusOf([fault(everywhere, { fault: name })]);
      expect([voters, beyond]).toEqual([0, undefined]);
      expect(radiusOf([fault(everywhere, { fault: name })], makeSpec({ controlPlanes: 1 })).beyond).toBeUndefined();
    }
    expect(radiusOf([fault(everywhere)]).voters).toBe(3);
  });

  it('has no voter for a fault that leaves members connected', () => {
    const harmless = ['etcd-move-leader', 'vip-removed', 'vip-conflict', 'network-balancers-blocked'];
    for (const name of [...harmless, 'network-loss', 'network-delay', 'clock-back', 'clock-drift']) {
      const { voters, toleranceLeft } = scenarioRadius(makeSpec(), scenarioNamed(SCENARIOS, name));
      expect([name, voters, toleranceLeft]).toEqual([name, 0, 1]);
    }
    for (const name of ['network-isolate-leader', 'network-etcd-blocked', 'etcd-defrag-leader', 'vip-holder-power-off'])
      expect([name, scenarioRadius(makeSpec(), scenarioNamed(SCENARIOS, name)).voters]).toEqual([name, 1]);
  });

  it('adds up what is there at the same time, and not what follows', () => {
    const together = radiusOf([fault(ONE), fault(ONE, { atMs: 20_000 })]);
    expect([together.voters, together.targets, together.beyond]).toEqual([
      2,
      ['2 of cp1, cp2, cp3'],
      '3 voters, quorum 2, tolerates 1 failure, and this scenario may take down 2',
    ]);
    const inTurn = radiusOf([fault(ONE), fault(ONE, { atMs: 40_000 })]);
    expect([inTurn.voters, inTurn.beyond]).toEqual([1, undefined]);
  });

  it('says how long a fault may stay that waits for what is measured, and counts it there all the while', () => {
    const waits = fault(ONE, { atMostMs: 60_000 });
    expect(radiusOf([waits]).stays).toEqual({ forMs: 30_000, atMostMs: 60_000 });
    expect(radiusOf([fault(ONE)]).stays).toBeUndefined();
    expect(radiusOf([waits, fault(ONE, { atMs: 40_000 })]).voters).toBe(2);
  });

  it.each([
    ['minority', 3, 1],
    ['minority', 5, 2],
    ['majority', 3, 2],
    ['all', 5, 5],
  ] as const)('for a %s of %d voters is %d', (pick, controlPlanes, voters) => {
    expect(radiusOf([fault({ pick, of: 'etcd' })], makeSpec({ controlPlanes })).voters).toBe(voters);
  });

  it('needs consent beyond what the cluster tolerates', () => {
    const majority = radiusOf([fault({ pick: 'majority', of: 'etcd' })]);
    expect([majority.toleranceLeft, majority.beyond]).toEqual([
      -1,
      '3 voters, quorum 2, tolerates 1 failure, and this scenario may take down 2',
    ]);
    const single = makeSpec({ controlPlanes: 1, workers: 1 });
    expect(radiusOf([fault(ONE)], single).beyond).toBe('the cluster has a single control plane');
    expect(radiusOf([fault(ONE, { options: { component: 'kube-apiserver' } })], single).beyond).toBe(
      'the cluster has a single control plane',
    );
    expect(radiusOf([fault({ pick: 'one', of: 'worker' })], single).beyond).toBeUndefined();
    expect(radiusOf([fault(ONE)], makeSpec({ controlPlanes: 2 })).beyond).toBe(
      '2 voters, quorum 2, tolerates 0 failures',
    );
    expect(scenarioRadius(makeSpec(), makeScenario({ name: 's', beyondTolerance: true })).beyond).toBe(
      'this scenario causes more failures than any cluster tolerates',
    );
  });

  it('assumes the zones with the most voters', () => {
    const spec = makeSpec({ workers: 0 });
    const zoned = (zones: readonly string[]) => ({
      ...spec,
      machines: spec.machines.map((machine, index) => ({ ...machine, zone: zones[index] ?? 'a' })),
    });
    const lose = fault({ pick: 'zones', count: 1 });
    expect(radiusOf([lose], zoned(['a', 'b', 'c'])).voters).toBe(1);
    expect(radiusOf([lose], zoned(['a', 'a', 'b']))).toMatchObject({
      voters: 2,
      targets: ['1 zone of cp1, cp2, cp3'],
      beyond: expect.stringContaining('may take down 2'),
    });
  });

  it('is that of the named machine where there is a choice, and says which role decides where there is none', () => {
    const spec = makeSpec();
    expect(radiusOf([fault(ONE)], spec, ['cp2'])).toMatchObject({ mayHit: ['cp2'], targets: ['cp2'], voters: 1 });
    expect(radiusOf([fault({ pick: 'vip-holder' })], spec, ['cp2'])).toMatchObject({
      mayHit: ['cp1', 'cp2', 'cp3'],
      targets: ['the machine with the virtual IP: one of cp1, cp2, cp3'],
    });
  });

  it('gives the minimum and maximum probing time of a run', () => {
    const waits = { faults: [fault(ONE, { atMostMs: 60_000 })], observeMs: 9_000, deadlineMs: 20_000 };
    const radius = blastRadius(makeSpec(), [makeScenario({ name: 'a', ...waits })], 5);
    expect(radius.quorum).toBe('3 voters, quorum 2, tolerates 1 failure');
    expect([radius.atLeastMs, radius.atMostMs]).toEqual([5 * (1_000 + 30_000 + 9_000), 5 * (1_000 + 60_000 + 20_000)]);
  });
});

describe('--target', () => {
  const check = (target: Target, name: string) =>
    checkNamedTarget([makeScenario({ name: 's', faults: [fault(target)] })], makeSpec(), name);

  it('takes a machine that the scenario may hit', () => {
    expect(() => check(ONE, 'cp3')).not.toThrow();
    expect(() => check({ pick: 'vip-backup' }, 'cp2')).not.toThrow();
  });

  it.each<[string, Target, string, string]>([
    ['an unknown machine', ONE, 'cp9', 'MACHINE_NOT_FOUND'],
    ['a machine of another kind', ONE, 'w1', 'USAGE'],
    ['a leader, who is who it is', { pick: 'leader', of: 'etcd' }, 'cp1', 'USAGE'],
    ['several machines', { pick: 'all', of: 'etcd' }, 'cp1', 'USAGE'],
  ])('refuses %s', (_name, target, name, code) => {
    expect(() => check(target, name)).toThrow(expect.objectContaining({ code }));
  });

  it('says what to name instead, and which of several scenarios it fits', () => {
    expect(() => check(ONE, 'w1')).toThrow(
      expect.objectContaining({ hint: 'choose one of these machines: --target cp1' }),
    );
    const several = [
      makeScenario({ name: 'leader', faults: [fault({ pick: 'leader', of: 'etcd' })] }),
      makeScenario({ name: 'any', faults: [fault(ONE)] }),
      makeScenario({ name: 'follower', faults: [fault({ pick: 'follower', of: 'etcd' })] }),
    ];
    expect(() => checkNamedTarget(several, makeSpec(), 'cp1')).toThrow(
      expect.objectContaining({
        message: '--target: leader does not let you choose the target machine',
        hint: '--target cp1 applies only to: any, follower; run the others without it',
      }),
    );
  });
});
