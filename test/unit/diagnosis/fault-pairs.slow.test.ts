// One fault never hides another: `diagnose` explains or prints every problem.

import fc from 'fast-check';
import { expect, it } from 'vitest';
import { renderDiagnosis } from '../../../src/cli/screens/diagnosis.ts';
import { type ConditionProblem, evaluate, findProblems } from '../../../src/cluster/findings/condition.ts';
import { HEALTH_CONDITIONS } from '../../../src/cluster/health/health.ts';
import type { Observation } from '../../../src/cluster/observed.ts';
import type { ObservedKube } from '../../../src/cluster/observed-kube.ts';
import { PLAIN_THEME } from '../../../src/core/terminal/theme.ts';
import { suspectNames } from '../../../src/diagnosis/advice/suspects.ts';
import { situationsOf } from '../../../src/diagnosis/rules/situations.ts';
import { unexplainedProblems } from '../../../src/diagnosis/unexplained.ts';
import type { UnitState } from '../../../src/node/facts/facts.ts';
import { rootDisk } from '../../helpers/machines/disks.ts';
import { withLatency, withLoss, withStall } from '../../helpers/machines/hardware.ts';
import { API_DOWN, healthyCluster, type Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { withDead, withFacts, withMembers, withNode } from '../change/up/scenario.ts';

// Five members keep their quorum through any two faults.
const spec = makeSpec({ controlPlanes: 5 });
const healthy = spec.machines.map(({ name }) => name).reduce(withLatency(2), await healthyCluster(spec));
/** cp1 leads etcd and holds the virtual IP. */
const FOLLOWERS = ['cp2', 'cp3', 'cp4', 'cp5'];

type Fault = (seen: Seen, name: string) => Seen;

function withUnit(unit: string, state: Partial<UnitState>): Fault {
  const running = { active: true, enabled: true, activeSinceMs: healthy.takenAtMs - 3_600_000, state: 'active' };
  return (seen, name) =>
    withFacts(seen, name, ({ units }) => ({ units: { ...units, [unit]: { ...running, ...state } } }));
}

function withKube(seen: Seen, change: (kube: ObservedKube) => Partial<ObservedKube>): Seen {
  const kube = seen.kube ?? expect.fail('the API responds');
  return { ...seen, kube: { ...kube, ...change(kube) } };
}

const bootedLongAgo = withUnit('kubelet.service', {});

const unreadyApi: Fault = (seen, name) => ({
  ...withFacts(seen, 'cp1', ({ backends }) => ({ backends: { ...backends, [name]: 'DOWN' } })),
  apiServers: seen.apiServers.map((one) => (one.machine === name ? { ...one, ready: false, detail: 'HTTP 500' } : one)),
});

const silentMember: Fault = (seen, name) =>
  withMembers(seen, (one) => (one.name === name ? { ...one, status: undefined } : one));

const unreadyScheduler: Fault = (seen, name) =>
  withKube(seen, ({ staticPods }) => ({
    staticPods: { ...staticPods, [`kube-scheduler-${name}`]: { ready: false, digest: '', restarts: 3 } },
  }));

const WITH_RULE = {
  'failed backup': (seen, name) => {
    const lastAttempt = new Date(seen.takenAtMs).toISOString();
    return withFacts(seen, name, () => ({ backup: { lastAttempt, outcome: 'failed', error: 'upload failed' } }));
  },
  'dead machine': (seen, name) => withDead(unreadyApi(seen, name), name),
  'broken API server': (seen, name) => unreadyApi(bootedLongAgo(seen, name), name),
  'broken member': (seen, name) => silentMember(unreadyApi(bootedLongAgo(seen, name), name), name),
  'broken scheduler': (seen, name) => unreadyScheduler(bootedLongAgo(seen, name), name),
  'NotReady node': (seen, name) => withNode(seen, name, { ready: false }),
  'memory pressure': (seen, name) => withNode(seen, name, { pressures: ['MemoryPressure'] }),
  'crashing kubelet': withUnit('kubelet.service', { crashes: 9 }),
  'stopped keepalived': withUnit('keepalived.service', { active: false, state: 'inactive' }),
  'disabled HAProxy': withUnit('haproxy.service', { enabled: false }),
  'hanging runtime': (seen, name) => withFacts(seen, name, () => ({ runtimeFault: 'timeout' })),
  'full disk': (seen, name) => withFacts(seen, name, () => ({ disks: [rootDisk(0)] })),
  'hung disk': (seen, name) => withStall('hung')(silentMember(unreadyApi(seen, name), name), name),
  'failing disk': (seen, name) => withStall('failing')(withDead(unreadyApi(seen, name), name), name),
  'slow disk': (seen, name) => withLatency(400)(unreadyApi(bootedLongAgo(seen, name), name), name),
  'lossy link': (seen, name) => withLoss(unreadyApi(bootedLongAgo(seen, name), name), name),
  'flapping link': (seen, name) => withFacts(silentMember(seen, name), name, () => ({ carrierLosses: 9 })),
  'flushed firewall': (seen, name) => withFacts(seen, name, () => ({ tables: [] })),
} satisfies Record<string, Fault>;

/** The machines booted a minute ago, and no rule blames a component that early. */
const WITHOUT_RULE = {
  'unready API server': unreadyApi,
  'silent member': silentMember,
  'unready scheduler': unreadyScheduler,
  'second holder of the virtual IP': (seen, name) => ({ ...seen, vipHolders: [...seen.vipHolders, name] }),
  'wrong clock': (seen, name) => withFacts(seen, name, () => ({ clockSkewMs: 9_000 })),
  'failing df': (seen, name) => withFacts(seen, name, () => ({ unmeasured: ['/var/log'] })),
  'stale Node': (seen, name) => withNode(seen, name, { bootId: 'former' }),
  'queued HAProxy': withUnit('haproxy.service', { active: false, state: 'inactive', isQueued: true }),
} satisfies Record<string, Fault>;

interface Outcome {
  readonly text: string;
  readonly titles: readonly string[];
  readonly unexplained: readonly ConditionProblem[];
  readonly suspects: readonly string[];
}

function diagnose(seen: Observation): Outcome {
  const situations = situationsOf(spec, seen);
  const problems = evaluate(HEALTH_CONDITIONS, spec, seen).filter(({ state }) => state === 'failed');
  const unexplained = unexplainedProblems(spec, seen, situations);
  return {
    text: renderDiagnosis({ cluster: spec.name, situations, checks: [], problems, unexplained }, PLAIN_THEME),
    titles: situations.map(({ title }) => title),
    unexplained,
    suspects: suspectNames(situations, unexplained),
  };
}

const problemsOn = (seen: Seen, name: string): readonly ConditionProblem[] =>
  findProblems(HEALTH_CONDITIONS, spec, seen).filter(({ machines }) => machines.includes(name));

it.each(Object.entries(WITH_RULE))('a situation explains all problems of: %s', (_name, fault) => {
  const seen = fault(healthy, 'cp2');
  expect(problemsOn(seen, 'cp2')).not.toEqual([]);
  expect(diagnose(seen).unexplained).toEqual([]);
});

it('of two faults on two machines, every problem is explained or printed', () => {
  const all = { ...WITH_RULE, ...WITHOUT_RULE };
  const kinds = fc.constantFrom(...(Object.keys(all) as (keyof typeof all)[]));
  const machines = fc.shuffledSubarray(FOLLOWERS, { minLength: 2, maxLength: 2 });
  const property = fc.property(kinds, kinds, machines, (first, second, [a = '', b = '']) => {
    const seen = all[second](all[first](healthy, a), b);
    const { text, suspects } = diagnose(seen);
    for (const [kind, name] of [
      [first, a],
      [second, b],
    ] as const) {
      const expected =
        kind in WITH_RULE
          ? situationsOf(spec, all[kind](healthy, name)).map(({ title }) => title)
          : problemsOn(seen, name).map((problem) => problem.text);
      expect(expected).not.toEqual([]);
      for (const words of expected) expect(text).toContain(words);
      if (kind in WITHOUT_RULE) expect(suspects).toContain(name);
    }
  });
  fc.assert(property, { numRuns: 200 });
});

it.each([
  ['failed backup', 'cp3', 'unready API server', 'every API server is ready: cp2: HTTP 500\n'],
  ['broken API server', 'cp3', 'unready API server', 'every API server is ready: cp2: HTTP 500\n'],
  ['failed backup', 'cp2', 'second holder of the virtual IP', 'cp1 and cp2 hold it'],
  ['stopped keepalived', 'cp2', 'queued HAProxy', 'every service runs: haproxy is inactive on cp2\n'],
  ['full disk', 'cp2', 'failing df', 'disks have free space: df fails on cp2'],
  ['crashing kubelet', 'cp2', 'wrong clock', 'clocks agree: cp2 is'],
] as const)('a %s on %s does not hide this on cp2: %s', (known, name, other, line) => {
  const { text, titles, suspects } = diagnose(WITHOUT_RULE[other](WITH_RULE[known](healthy, name), 'cp2'));
  expect(titles).toHaveLength(1);
  expect(text).toContain(line);
  expect(suspects).toContain('cp2');
});

it('broken API servers explain an API that does not respond only if all of them are broken', () => {
  const left = (names: readonly string[]) =>
    diagnose({ ...names.reduce(WITH_RULE['broken API server'], healthy), kube: API_DOWN }).unexplained;
  expect(left(['cp1', ...FOLLOWERS])).toEqual([]);
  expect(left(FOLLOWERS).map(({ condition }) => condition)).toContain('nodes');
});

it('a lost quorum explains the API, and not a dead worker', () => {
  const seen = ['cp2', 'cp3', 'cp4', 'w1'].reduce(withDead, healthy);
  const { unexplained } = diagnose({ ...seen, etcd: undefined, kube: API_DOWN });
  expect(unexplained).toMatchObject([{ text: 'w1 is unreachable' }]);
});
