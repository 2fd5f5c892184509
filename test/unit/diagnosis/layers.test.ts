import { beforeAll, describe, expect, it } from 'vitest';
import { PHASES } from '../../../src/change/up/phases.ts';
import { evaluate } from '../../../src/cluster/findings/condition.ts';
import type { Situation } from '../../../src/cluster/findings/finding.ts';
import { HEALTH_CONDITIONS } from '../../../src/cluster/health/health.ts';
import type { KubeClient } from '../../../src/cluster/kube/client.ts';
import { parseMachineFacts } from '../../../src/cluster/machines/machine-facts.ts';
import { readSandboxFailures } from '../../../src/cluster/pods/sandbox-failures.ts';
import { silentContext } from '../../../src/core/context.ts';
import { NO_HOSTS } from '../../../src/diagnosis/causes/host-settings.ts';
import { lowestLayers } from '../../../src/diagnosis/causes/layers.ts';
import { fold } from '../../../src/diagnosis/fold.ts';
import { readLogs } from '../../../src/diagnosis/gather/logs.ts';
import { judgeCluster } from '../../../src/diagnosis/judge.ts';
import { situationsOf } from '../../../src/diagnosis/situations.ts';
import { unexplainedProblems } from '../../../src/diagnosis/unexplained.ts';
import { createFleet } from '../../../src/machines/fleet.ts';
import { lastErrorOfPod, lastErrorOfUnit } from '../../../src/machines/last-error.ts';
import type { UnitState } from '../../../src/node/facts/facts.ts';
import { KUBELET_CLIENT_LINK } from '../../../src/pki/names.ts';
import { createFakeDriver } from '../../helpers/fake-machines/driver.ts';
import { healthyCluster, type Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { planned, withFacts, withNode } from '../change/up/scenario.ts';

const spec = makeSpec();
let healthy: Seen;
beforeAll(async () => {
  healthy = await healthyCluster(spec);
});

const CRASHING = { active: false, state: 'activating', crashes: 9 };
const NOT_READY = { ready: false, reason: 'Kubelet stopped posting node status.' };
const withUnit = (seen: Seen, unit: string, state: Partial<UnitState>, name = 'w1'): Seen =>
  withFacts(seen, name, ({ units }) => ({
    units: {
      ...units,
      [`${unit}.service`]: { active: true, enabled: true, activeSinceMs: healthy.takenAtMs, state: 'active', ...state },
    },
  }));
const titles = (seen: Seen) => situationsOf(spec, seen).map(({ title }) => title);
const steps = (seen: Seen) => planned(spec, seen).map(({ id }) => id);
const failing = (seen: Seen) =>
  evaluate(HEALTH_CONDITIONS, spec, seen).flatMap(({ id, state }) => (state === 'failed' ? id : []));

describe('layers', () => {
  it('report the lowest one of a node once', () => {
    const seen = withNode(withUnit(withUnit(healthy, 'kubelet', CRASHING), 'containerd', CRASHING), 'w1', NOT_READY);
    expect(situationsOf(spec, seen)).toMatchObject([
      {
        layer: 'runtime',
        kind: 'inspect',
        log: { unit: 'containerd.service' },
        consequences: ['kubelet keeps exiting on w1', 'w1 is NotReady'],
      },
    ]);
  });

  it('do not blame a service that the kubelet does not need, or another node', () => {
    const seen = withUnit(
      withUnit(withUnit(healthy, 'containerd', CRASHING), 'keepalived', CRASHING, 'cp1'),
      'kubelet',
      CRASHING,
      'cp1',
    );
    expect(titles(seen)).toHaveLength(3);
  });

  it('see a runtime that hangs on a Ready node', () => {
    const seen = withFacts(healthy, 'w1', () => ({ runtimeFault: 'timeout' }));
    expect([titles(seen), failing(seen)]).toEqual([['containerd hangs on w1'], ['pod-starts']]);
  });

  it('see a crash loop between two exits', () => {
    const seen = withUnit(healthy, 'kubelet', { crashes: 9 });
    expect([titles(seen), failing(seen)]).toEqual([['kubelet keeps exiting on w1'], ['services']]);
  });

  it.each([{}, { active: false, state: 'inactive', isQueued: true } as const])(
    'wait for a node that starts: %o',
    (state) => {
      expect(titles(withNode(withUnit(healthy, 'kubelet', state), 'w1', NOT_READY))).toEqual([]);
    },
  );

  it.each([
    ['activating', 3, 3],
    ['activating', 1, undefined],
    ['active', 90, undefined],
  ])('count a unit that is %s after %d restarts', (state, restarts, crashes) => {
    const text = `fact\tnow\t9e17\nunit\tId=a\nunit\tActiveState=${state}\nunit\tNRestarts=${restarts}\n`;
    expect(parseMachineFacts(text, '', { fromMs: 0, toMs: 0 }).units.a?.crashes).toBe(crashes);
  });
});

describe('up has a step where diagnose offers it', () => {
  const withSubnet = () => withNode(healthy, 'w1', { podSubnet: '10.42.1.0/24' });
  const withFlannel = (ageMs: number) =>
    withFacts(withSubnet(), 'w1', () => ({ startedMs: { flanneld: healthy.takenAtMs - ageMs } }));
  const withAddresses = (reserved: number, unused: number) =>
    withFacts(withSubnet(), 'w1', () => ({ podAddresses: { reserved, unused } }));

  it.each([
    [
      'w1/identity',
      () =>
        withFacts(withUnit(healthy, 'kubelet', CRASHING), 'w1', ({ certificates }) => ({
          certificates: { ...certificates, [KUBELET_CLIENT_LINK.path]: '' },
        })),
    ],
    ['w1/containerd', () => withUnit(healthy, 'containerd', { active: false, state: 'inactive' })],
    ['w1/flannel', () => withFlannel(600_000)],
    ['w1/pod-addresses', () => withAddresses(253, 250)],
  ])('%s', (id, broken) => {
    expect(situationsOf(spec, broken())).toMatchObject([{ where: 'w1', kind: 'repair', command: 'quorate up' }]);
    expect(steps(broken())).toContain(id);
    expect(failing(broken())).not.toEqual([]);
  });

  it('before a roll, which would wait for that node', () => {
    const order = PHASES.map(({ id }) => id);
    expect(order.slice(0, order.indexOf('roll-control-planes'))).toContain('repair-pod-network');
  });

  it('and none while flannel starts, or pods have the addresses', () => {
    for (const seen of [withFlannel(1_000), withAddresses(253, 0), withAddresses(9, 1)])
      expect([titles(seen), steps(seen)]).toEqual([[], []]);
  });
});

it.each([
  ['three failures', {}, 3, 0, 1],
  ['a first failure', {}, 1, 0, 0],
  ['a RuntimeClass of its own', { runtimeClassName: 'gvisor' }, 9, 0, 0],
  ['a neighbour that started since', {}, 9, 2_000, 0],
])('a pod without a sandbox, with %s', async (_, own, count, neighbourMs, blamed) => {
  const pod = (status: string, lastTransitionTime: number) => ({
    spec: { nodeName: 'w1', ...own },
    status: { conditions: [{ type: 'PodReadyToStartContainers', status, lastTransitionTime }] },
  });
  const event = { reason: 'FailedCreatePodSandBox', count, lastTimestamp: 1_000, message: 'token=hunter22' };
  const list = async (kind: string) => ({
    items: kind === 'Event' ? [event] : [pod('False', 0), pod('True', neighbourMs)],
  });
  const found = await readSandboxFailures({ list } as unknown as KubeClient, 1e6);
  expect(found.map(({ error }) => error)).toEqual(Array(blamed).fill('token=[redacted]'));
});

describe('the last error', () => {
  const own = (text: string) => `2026-01-01T00:00:00+0000 w1 kubelet[7]: ${text}\n`;
  const systemd = (text: string) => `2026-01-01T00:00:00+0000 w1 systemd[1]: ${text}\n`;
  const EXIT = systemd('Main process exited, code=exited, status=1') + systemd("Failed with result 'exit-code'.");

  it.each([
    ['E0101 00:00:00.0 7 run.go:72] "command failed" err="unknown flag: \\"x\\""', 'unknown flag: "x"'],
    ['a format that nobody knows', 'a format that nobody knows'],
    ['I0101 00:00:00.0 7 a.go:1] fine', 'Main process exited, code=exited, status=1'],
  ])('is from the last run that ended: %s', (line, quote) => {
    expect(lastErrorOfUnit(own('panic: old') + EXIT + own(line) + EXIT + own('E0101 0 7 a.go:1] early'), true)).toBe(
      quote,
    );
  });

  it('of a running component is the one with a cause, and no single line', () => {
    const journal = (...texts: string[]) => texts.map((text) => own(`E0101 0 7 a.go:1] ${text}`)).join('');
    expect(lastErrorOfUnit(journal('dial: connection refused', 'not found', 'not found'), false)).toBe(
      'dial: connection refused',
    );
    expect(lastErrorOfUnit(journal('unheard of', 'unheard of', 'once'), false)).toBe('unheard of');
    expect(lastErrorOfUnit(journal('once'), false)).toBeUndefined();
  });

  it('of etcd has its message and cause', () => {
    expect(
      lastErrorOfPod('1970-01-01T00:00:00Z stderr F {"level":"fatal","msg":"cannot open","error":"bad crc"}\n', 0),
    ).toBe('cannot open: bad crc');
  });

  it("hides the machine's secrets, and is left out if they cannot be read", async () => {
    const seen = { ...withUnit(healthy, 'kubelet', CRASHING), kube: undefined };
    const quoteWith = async (secrets: string) => {
      const rules = [
        { when: ['sh'], answer: { stdout: secrets } },
        { when: ['journalctl'], answer: { stdout: own('Error: rejected correct-horse \u001b[2J') + EXIT } },
      ];
      const fleet = createFleet(spec, () => createFakeDriver({ power: 'running', rules }));
      const logs = await readLogs(silentContext(), fleet, seen, situationsOf(spec, seen));
      return judgeCluster(spec, { observed: seen, logs }).situations[0]?.lastError?.text;
    };
    expect(await quoteWith(`${btoa('/etc/a')}\t${btoa('password: correct-horse')}\n${btoa('end')}\t`)).toBe(
      'Error: rejected [redacted] \\u{1b}[2J',
    );
    expect(await quoteWith('')).toBeUndefined();
  });
});

it("blames a node's failing DNS on its own fault first, and never on another that only cannot start pods", () => {
  const fault = (machine: string, more: object = {}) => ({ title: machine, layer: 'runtime', where: machine, ...more });
  const dns = { title: 'DNS', layer: 'requests', where: ['w2'] };
  const folded = (...faults: object[]) => {
    const all = [...faults, dns] as Situation[];
    return fold(all, lowestLayers(all)).map(({ title, consequences = [] }) => [title, ...consequences].join('>'));
  };
  expect(folded(fault('w1'))).toEqual(['w1>DNS']);
  expect(folded(fault('w1'), fault('w2'))).toEqual(['w1', 'w2>DNS']);
  expect(folded(fault('w1', { isLocal: true }))).toEqual(['w1', 'DNS']);
});

describe('an unfinished operation', () => {
  const operation: Situation = {
    id: 'changed-by-hand',
    layer: 'operation',
    where: ['w1'],
    breaks: 'machines',
    title: 'up was interrupted',
    found: [],
    kind: 'repair',
    command: 'quorate up',
    does: 'finishes it',
  };

  it('comes first, and explains what is broken on its machines only', () => {
    const unready = ['w1', 'w2'].reduce((seen, name) => withNode(seen, name, { ready: false }), healthy);
    const situations = situationsOf(spec, unready, [operation]);
    expect(situations).toMatchObject([
      { title: operation.title, consequences: ['w1 is NotReady'] },
      { title: 'w2 is NotReady' },
    ]);
    expect(unexplainedProblems(spec, unready, situations)).toEqual([]);
  });

  it('comes first without a quorum too', () => {
    const [first, ...others] = situationsOf(spec, { ...healthy, etcd: undefined }, [operation]);
    expect([first?.title, ...others.map(({ id }) => id)]).toEqual([operation.title, 'etcd-silent']);
  });
});

it('notes the hazards of machines that have no fault', () => {
  const hazards = ['w1', 'w2'].map(
    (name) => ({ id: 'differs-from-peers', severity: 'risk', title: name, where: { seenOn: [name] } }) as const,
  );
  const observed = withNode(healthy, 'w1', NOT_READY);
  const { notes } = judgeCluster(spec, { observed, comparisons: { suspects: [], hosts: NO_HOSTS, hazards } });
  expect(notes.filter(({ id }) => id === 'differs-from-peers').map(({ text }) => text)).toEqual(['w2']);
});
