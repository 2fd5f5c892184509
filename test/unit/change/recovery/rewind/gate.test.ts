// When a restore or a recovery needs evidence.
import { describe, expect, it } from 'vitest';
import { rowsLostByRewind } from '../../../../../src/change/recovery/rewind/former-primaries.ts';
import { type Rewind, rewindGate } from '../../../../../src/change/recovery/rewind/gate.ts';
import type { OlderApi } from '../../../../../src/change/recovery/rewind/older-api.ts';
import type { KubeClient } from '../../../../../src/cluster/kube/client.ts';
import type { Observation } from '../../../../../src/cluster/observed.ts';
import { EMPTY_LAYOUT } from '../../../../../src/node/facts/layout.ts';
import { podOn } from '../../../../helpers/api/pod-on.ts';
import { recordingContext } from '../../../../helpers/context.ts';
import { bareClusters, toolsFor } from '../../../../helpers/simulated-cluster/steps.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';
import { skipPauses } from '../../../../helpers/system/pauses.ts';
import { withDead, withFacts } from '../../up/scenario.ts';
import { healthy } from './stage.ts';

skipPauses();

const spec = makeSpec();
const newCluster = await bareClusters(spec);
const withoutW1 = withDead(healthy, 'w1');
const storedNode = (name: string) => [name, { name, uid: `uid-${name}`, bootId: '', systemUuid: '' }] as const;
const OLDER: OlderApi = {
  pods: new Map([['shop/db-0', { uid: 'db-0', node: 'w2' }]]),
  attachments: new Map(),
  volumes: new Set(),
  nodes: new Map(spec.machines.map(({ name }) => storedNode(name))),
  hasWriters: true,
  databases: new Map(),
};

/** w1 has lost its link. `node`: where db-0 runs now. */
function scene(node: string, older: Partial<OlderApi> = {}, more: Partial<Rewind> = {}) {
  const cluster = newCluster();
  if (!more.isMember) cluster.host('w1').powerOff();
  cluster.objects.set('Pod', [podOn(node, 'db-0', 'StatefulSet')]);
  for (const { metadata } of cluster.objects.ofKind('Node')) metadata.uid = `uid-${metadata.name}`;
  const ctx = recordingContext();
  const tools = toolsFor(ctx, cluster);
  const read = async () => ({ ...OLDER, ...older });
  const gate = rewindGate({ source: 'the backup', members: [], read, present: tools.kube, ...more });
  return async (observed: Observation = withoutW1, isDue = false) =>
    (await gate(ctx, tools.fleet, observed, isDue)).map(({ name }) => name);
}

const NO_API = { present: () => Promise.reject(new Error('connection refused')) };
const STAYED = { pods: new Map([['shop/db-0', { uid: 'db-0', node: 'w1' }]]) };

describe('an unreachable node', () => {
  it('needs evidence if a stateful pod has moved there', async () => {
    expect([await scene('w1')(), await scene('w2')()]).toEqual([['w1'], []]);
  });

  it('needs none for a pod that the backup has there, unless the node leaves', async () => {
    expect([await scene('w1', STAYED)(), await scene('w1', STAYED, { without: ['w1'] })()]).toEqual([[], ['w1']]);
  });

  it('needs it if the API is down, or belongs to a new cluster', async () => {
    const nodes = new Map([['w1', { ...storedNode('w1')[1], uid: 'former' }]]);
    expect([await scene('w2', {}, NO_API)(), await scene('w2', { nodes })()]).toEqual([['w1'], ['w1']]);
  });

  it('needs none if the backup has nothing that could run twice, and needs it if that cannot be read', async () => {
    const unreadable = { preview: NO_API.present, present: undefined };
    expect(await scene('w1', { hasWriters: false }, NO_API)()).toEqual([]);
    expect(await scene('w1', { hasWriters: false }, unreadable)()).toEqual(['w1']);
  });

  it('is judged once, while the API runs, and one that fails later stops the step', async () => {
    const names = scene('w2');
    expect([await names(), await names(withoutW1, true)]).toEqual([[], []]);
    expect(await names(withDead(withoutW1, 'w2'), true)).toEqual(['w2']);
  });
});

it('a lost site needs evidence: nodes that cluster.yaml lacks, and hosts that may be other machines', async () => {
  const nodes = new Map(['w1', 'old'].map(storedNode));
  expect(await scene('w2', { nodes }, { ...NO_API, isMember: () => false })(healthy)).toEqual(['w1', 'old']);
});

it('an empty host needs evidence while the older state cannot be read', async () => {
  const isMember: Rewind['isMember'] = (facts) => facts !== healthy.machines.cp2?.facts;
  expect(await scene('w2', {}, { preview: NO_API.present, present: undefined, isMember })(healthy)).toEqual(['cp2']);
});

it('a new host needs evidence until it has joined, also if it has got its certificates', async () => {
  expect(healthy.machines.cp2?.facts?.certificates).toHaveProperty([EMPTY_LAYOUT.caFile]);
  expect(await scene('w2', {}, NO_API)(withFacts(withoutW1, 'cp2', () => ({ layout: EMPTY_LAYOUT })))).toEqual([
    'cp2',
    'w1',
  ]);
});

it.each([
  ['has the same primary', 2, 'db-1', []],
  ['has failed over', 2, 'db-2', ['shop/db-1']],
  ['has grown and failed over', 1, 'db-2', ['shop/db-1']],
  ['cannot be read', 2, undefined, ['shop/db-1']],
  ['cannot be read, and had one instance', 1, undefined, []],
])('a CloudNativePG that %s', async (_what, instances, targetPrimary, names) => {
  const older = { ...OLDER, databases: new Map([['shop/db', { instances, primary: 'db-1' }]]) };
  const kube = targetPrimary && ({ request: async () => ({ status: { targetPrimary } }) } as unknown as KubeClient);
  expect((await rowsLostByRewind(older, 'the backup', kube || undefined)).map(({ name }) => name)).toEqual(names);
});
