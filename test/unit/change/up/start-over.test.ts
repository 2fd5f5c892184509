import { describe, expect, it } from 'vitest';
import { readHostFiles } from '../../../../src/cluster/named-files/host-files.ts';
import type { UnitState } from '../../../../src/node/facts/facts.ts';
import { NO_HOST_FACTS } from '../../../../src/node/facts/host-facts.ts';
import { KUBELET_CONF_PATH, KUBELET_SERVER_LINK } from '../../../../src/pki/names.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { API_DOWN, healthyCluster, type Seen, withoutFormedMark } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { outline, planned, withFacts } from './scenario.ts';

const DROP_IN = '/etc/containerd/conf.d/mirror.toml';
const CRASHING: UnitState = { active: false, enabled: true, activeSinceMs: 0, state: 'activating', crashes: 5 };
const spec = makeSpec();
const healthy = await healthyCluster(spec);
const otherFlag: ClusterSpec = { ...spec, apiServer: { extraArgs: { 'event-ttl': '2h' } } };

const without = <T>(record: Readonly<Record<string, T>>, key: string): Record<string, T> =>
  Object.fromEntries(Object.entries(record).filter(([name]) => name !== key));

const stopped = (wanted: ClusterSpec, observed: Seen) =>
  planned(wanted, observed).flatMap(({ phase, machine }) => (phase === 'start-over' ? (machine ?? []) : []));

const withRemovedDropIn = (observed: Seen) =>
  withFacts(observed, 'w1', () => ({ host: { ...NO_HOST_FACTS, originals: { [DROP_IN]: 'absent' } } }));

describe('a worker', () => {
  const kube = healthy.kube ?? expect.fail();
  const withoutNode: Seen = { ...healthy, kube: { ...kube, nodes: kube.nodes.filter(({ name }) => name !== 'w1') } };
  const unjoined = withFacts(withoutNode, 'w1', ({ certificates }) => ({
    certificates: without(certificates, KUBELET_SERVER_LINK.path),
  }));

  it('that has not joined is stopped, loses its drop-in, and starts again', () => {
    const steps = outline(spec, withRemovedDropIn(unjoined)).filter((step) => step.includes('w1/'));
    expect(steps.slice(0, 4)).toEqual([
      'start-over: w1/stop',
      'prepare-machines: w1/host-files',
      'prepare-machines: w1/containerd',
      'form-cluster: w1/kubelet',
    ]);
  });

  it('that is only slow to join keeps running', () => {
    expect(stopped(spec, unjoined)).toEqual([]);
  });

  it.each<[string, Seen]>([
    ['has joined', healthy],
    ['may run pods without its Node', withoutNode],
    ['cannot be seen in the API', { ...healthy, kube: API_DOWN as never }],
  ])('that %s is not stopped for a drop-in', (_what, observed) => {
    expect(stopped(spec, withRemovedDropIn(observed))).toEqual([]);
  });

  it('whose kubelet crashes gets a corrected drop-in, although no roll takes it', async () => {
    const wanted = { ...spec, hostFiles: [{ path: DROP_IN, content: '', mode: '0600', owner: 'root:root' }] };
    const crashing = withFacts(healthy, 'w1', ({ units }) => ({ units: { ...units, 'kubelet.service': CRASHING } }));
    const steps = outline(wanted, { ...crashing, hostFiles: await readHostFiles(wanted) });
    expect(steps.filter((step) => /\/(stop|host-files)$/.test(step))).toEqual([
      'start-over: w1/stop',
      'prepare-machines: w1/host-files',
    ]);
  });
});

describe('control planes whose API has never answered', () => {
  const { kube: _kube, ...rest } = healthy;
  const unformed = ['w1', 'w2'].reduce<Seen>(
    (observed, name) => withFacts(observed, name, ({ files }) => ({ files: without(files, KUBELET_CONF_PATH) })),
    { ...rest, machines: withoutFormedMark(healthy) },
  );

  it('start again with a corrected flag, without a roll', () => {
    expect(stopped(otherFlag, unformed)).toEqual(['cp1', 'cp2', 'cp3']);
    const steps = outline(otherFlag, unformed);
    expect(steps).toContain('start-control-plane: cp1/control-plane');
    expect(steps.filter((step) => step.endsWith('/roll'))).toEqual([]);
  });

  it('keep running if nothing was corrected', () => {
    expect(stopped(spec, unformed)).toEqual([]);
  });
});

it.each<[string, Seen]>([
  ['serves', healthy],
  ['has lost its API', { ...healthy, kube: API_DOWN as never }],
])('no control plane is stopped in a cluster that %s', (_what, observed) => {
  expect(stopped(otherFlag, observed)).toEqual([]);
});
