// A drain must not start a second writer, and `status` names the first one.
import { describe, expect, it } from 'vitest';
import { writersFreed } from '../../../../src/change/fencing/evicted-writers.ts';
import { emptyNode } from '../../../../src/change/lifecycle/empty-node.ts';
import { OUT_OF_SERVICE, UNREACHABLE } from '../../../../src/cluster/fencing/fence.ts';
import type { V1Pod } from '../../../../src/cluster/kube/api-types.ts';
import { readNode } from '../../../../src/cluster/observe/read-node.ts';
import { heldPodNotes } from '../../../../src/diagnosis/gather/held-pods.ts';
import { podOn } from '../../../helpers/api/pod-on.ts';
import { writing } from '../../../helpers/api/sole-writers.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { bareClusters, toolsFor } from '../../../helpers/simulated-cluster/steps.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';

skipPauses();

const newCluster = await bareClusters(makeSpec());
const WRITER = podOn('w1', 'wiki-1', 'Job', {
  ...writing('once'),
  tolerations: [{ ...UNREACHABLE, operator: 'Exists' }],
});
const SHARER = podOn('w1', 'web-1', 'Job', writing('many'));
const ON_W1 = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['w1'] }] };
const STORAGE = [
  {
    kind: 'PersistentVolumeClaim',
    metadata: { namespace: 'shop', name: 'many' },
    spec: { accessModes: ['ReadWriteMany'] },
  },
  {
    kind: 'PersistentVolume',
    metadata: { name: 'pv' },
    spec: {
      claimRef: { namespace: 'shop', name: 'local' },
      local: { path: '/srv/data' },
      nodeAffinity: { required: { nodeSelectorTerms: [ON_W1] } },
    },
  },
];

function scene(...pods: readonly V1Pod[]) {
  const cluster = newCluster();
  cluster.objects.set('Pod', structuredClone(pods));
  for (const object of STORAGE) cluster.objects.add({ apiVersion: 'v1', ...structuredClone(object) });
  const ctx = recordingContext();
  const tools = toolsFor(ctx, cluster);
  const drain = async (freesWriters?: true) =>
    (await emptyNode(ctx, tools, 'w1', [], { expectsHealth: false, freesWriters })).evicted;
  const evictions = () => cluster.api.log.filter((line) => line.startsWith('evict'));
  return { cluster, ctx, tools, drain, evictions };
}

function lost(...pods: readonly V1Pod[]) {
  const found = scene(...pods);
  found.cluster.host('w1').powerOff();
  return found;
}

describe('the drain of a lost node', () => {
  it.each([
    ['a sole writer', WRITER, true],
    ['a shared claim', SHARER, false],
    ['a StatefulSet', podOn('w1', 'db-0', 'StatefulSet', writing('once')), false],
    ['a DaemonSet', podOn('w1', 'logs-1', 'DaemonSet', writing('once')), false],
    ['a local volume', podOn('w1', 'wiki-1', 'Job', writing('local')), false],
  ])('needs evidence for %s: %#', async (_what, pod, isAsked) => {
    const { ctx, tools } = lost(pod);
    expect((await writersFreed(ctx, tools, 'w1')).map(({ name }) => name)).toEqual(isAsked ? ['w1'] : []);
  });

  it('evicts nothing until the name is confirmed', async () => {
    const { tools, drain, evictions } = lost(WRITER, SHARER);
    await expect(drain(true)).rejects.toMatchObject({ code: 'CONFIRMATION_NEEDED', data: { confirm: ['w1'] } });
    expect(evictions()).toEqual([]);
    tools.run.evidence.confirm(['w1']);
    expect(await drain(true)).toEqual(['shop/wiki-1', 'shop/web-1']);
  });

  it('needs no confirmation after a fence', async () => {
    const { cluster, drain } = lost(WRITER);
    Object.assign(cluster.objects.get('Node', 'w1')?.spec ?? {}, { taints: [OUT_OF_SERVICE] });
    expect(await drain(true)).toEqual(['shop/wiki-1']);
  });

  it('leaves the writer to a later step that stops the machine', async () => {
    expect(await lost(WRITER, SHARER).drain()).toEqual(['shop/web-1']);
  });
});

describe('the drain of a Ready node', () => {
  it('evicts a sole writer', async () => {
    expect(await scene(WRITER).drain(true)).toEqual(['shop/wiki-1']);
  });

  it('needs evidence if its heartbeats have stopped', async () => {
    const { cluster, ctx, tools } = scene(WRITER);
    cluster.api.onRequest = () => {
      Object.assign(cluster.objects.get('Lease', 'w1')?.spec ?? {}, { renewTime: new Date(0).toJSON() });
    };
    expect(await writersFreed(ctx, tools, 'w1')).toMatchObject([{ text: expect.stringContaining('is unreachable') }]);
  });

  it('stops before the writer if the node is lost meanwhile', async () => {
    const { cluster, drain, evictions } = scene(WRITER, SHARER);
    cluster.api.onRequest = (request) => {
      if (request === 'PATCH /api/v1/nodes/w1') cluster.host('w1').powerOff();
    };
    await expect(drain(true)).rejects.toMatchObject({ code: 'CONFIRMATION_NEEDED' });
    expect(evictions()).toEqual(['evict web-1']);
  });
});

it('names only the pods that wait for a fence', async () => {
  const { ctx, tools } = lost(WRITER, SHARER, podOn('w1', 'impatient-1', 'Job', writing('other')));
  const kube = await tools.kube(ctx);
  expect(await heldPodNotes(kube, await readNode(kube, 'w1'), false)).toMatchObject([
    {
      title: 'the only writer of a volume is not replaced until w1 returns or is fenced: Pod shop/wiki-1',
      command: 'quorate node fence w1',
    },
  ]);
});
