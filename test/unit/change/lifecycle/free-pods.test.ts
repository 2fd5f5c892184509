// When the removal of a node needs evidence.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { isSameHardware } from '../../../../src/change/fencing/second-writer.ts';
import { type LeavingNode, podsFreed } from '../../../../src/change/lifecycle/free-pods.ts';
import { dataDeleted } from '../../../../src/change/volumes/lost-data.ts';
import { OUT_OF_SERVICE } from '../../../../src/cluster/fencing/fence.ts';
import type { V1Pod } from '../../../../src/cluster/kube/api-types.ts';
import type { MachineProvider } from '../../../../src/machines/machine.ts';
import { EMPTY_LAYOUT, type Layout } from '../../../../src/node/facts/layout.ts';
import { KEPT_DIR_NAME, LOCAL_VOLUMES_DIR } from '../../../../src/node/paths.ts';
import { podOn } from '../../../helpers/api/pod-on.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { recordingTools } from '../../../helpers/recording-tools.ts';
import { bareClusters, toolsFor } from '../../../helpers/simulated-cluster/steps.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';
import { kubeadmWorker } from '../../../support/hosts/layouts.ts';

skipPauses();

const disk = useDirectory();
const newCluster = await bareClusters(makeSpec());
const claim = (claimName: string) => ({ volumes: [{ name: 'data', persistentVolumeClaim: { claimName } }] });
const DB = podOn('w1', 'db-0', 'StatefulSet');
const UNREACHABLE: LeavingNode = { name: 'w1', facts: undefined, isReplaced: false, isDrained: false };
const ON_W1 = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['w1'] }] };
const LOCAL_VOLUME = {
  apiVersion: 'v1',
  kind: 'PersistentVolume',
  metadata: { name: 'pv' },
  spec: {
    claimRef: { namespace: 'shop', name: 'local' },
    local: { path: '/srv/data' },
    nodeAffinity: { required: { nodeSelectorTerms: [ON_W1] } },
  },
};

function scene(...pods: readonly V1Pod[]) {
  const cluster = newCluster();
  cluster.host('w1').powerOff();
  cluster.objects.set('Pod', [...pods]);
  cluster.objects.add(structuredClone(LOCAL_VOLUME));
  const ctx = recordingContext();
  const tools = toolsFor(ctx, cluster);
  const names = async (more: Partial<LeavingNode> = {}, isDue = false) =>
    (await podsFreed(ctx, tools, { ...UNREACHABLE, ...more }, isDue)).map(({ name }) => name);
  return { cluster, ctx, tools, names };
}

describe('an unreachable node', () => {
  it.each([
    ['a StatefulSet', DB, true],
    ["an operator's pod with a claim", podOn('w1', 'pg-1', 'Cluster', claim('san')), true],
    ['inline NFS', podOn('w1', 'a-1', 'Job', { volumes: [{ name: 'a', nfs: { server: 'a', path: '/' } }] }), true],
    ['a stateless pod', podOn('w1', 'web-1', 'ReplicaSet'), false],
    ['a DaemonSet with a claim', podOn('w1', 'logs-1', 'DaemonSet', claim('san')), false],
    ['a finished pod', { ...DB, status: { phase: 'Succeeded' } }, false],
    ['a pod that its local volume keeps there', podOn('w1', 'db-0', 'StatefulSet', claim('local')), false],
    ['a StatefulSet on another node', podOn('w2', 'db-0', 'StatefulSet'), false],
  ])('with %s: %#', async (_what, pod, isAsked) => {
    expect(await scene(pod).names()).toEqual(isAsked ? ['w1'] : []);
  });

  it('needs evidence for a local volume too, if another machine gets its name', async () => {
    expect(await scene(podOn('w1', 'db-0', 'StatefulSet', claim('local'))).names({ isReplaced: true })).toEqual(['w1']);
  });

  it('needs none after a fence', async () => {
    const { cluster, names } = scene(DB);
    Object.assign(cluster.objects.get('Node', 'w1')?.spec ?? {}, { taints: [OUT_OF_SERVICE] });
    expect(await names()).toEqual([]);
  });

  it('is drained if its kubelet lives, and needs evidence for what the drain leaves', async () => {
    const { cluster, names } = scene(DB);
    const { spec } = cluster.objects.get('Lease', 'w1') ?? expect.fail('w1 has a Lease');
    cluster.api.onRequest = () => Object.assign(spec, { renewTime: new Date(cluster.api.requests.length).toJSON() });
    expect([await names({ isDrained: true }), await names({ isDrained: true }, true)]).toEqual([[], ['w1']]);
    await expect(names()).rejects.toMatchObject({ code: 'FENCE_REFUSED' });
  });
});

it('a new host needs evidence until it has joined, also if it has got its certificates', async () => {
  const { facts } = (await healthyCluster(makeSpec())).machines.w2 ?? {};
  if (facts === undefined) expect.fail('w2 has facts');
  const { names } = scene(podOn('w2', 'db-0', 'StatefulSet'));
  const certificates = { [facts.layout.caFile]: 'the CA' };
  const withLayout = (layout: Layout) => names({ name: 'w2', facts: { ...facts, certificates, layout } }, true);
  const joined = kubeadmWorker({ name: 'w2' });
  expect([await withLayout(EMPTY_LAYOUT), await withLayout(joined)]).toEqual([['w2'], []]);
});

it.each([
  ['its boot ID', 'boot-1\nother\n', 'uuid-2', true],
  ['its system UUID', 'other\nUUID-1\n', 'uuid-2', true],
  ['a system UUID that another node has too', 'other\nuuid-1\n', 'uuid-1', false],
  ["another node's system UUID", 'other\nuuid-2\n', 'uuid-2', false],
  ['nothing', '', '', false],
])('an empty host with %s: the same machine as its node: %#', async (_what, stdout, second, isSame) => {
  const { tools } = recordingTools(makeSpec(), () => stdout);
  const nodes = [
    { name: 'w1', bootId: 'boot-1', systemUuid: 'uuid-1' },
    { name: 'w2', bootId: 'boot-2', systemUuid: second },
  ];
  expect(await isSameHardware(recordingContext(), tools.fleet, 'w1', nodes)).toBe(isSame);
});

describe('the only copy of a volume', () => {
  const wipe = { name: 'w1', node: undefined, state: 'stopped', isReplaced: false } as const;

  it('stays on a host over SSH', async () => {
    const { ctx, tools } = scene();
    expect(await dataDeleted(ctx, tools, { ...wipe, deletes: ['/var/lib/kubelet'] })).toEqual([]);
  });

  it('goes with a local machine, also one that is stopped, and so does the data of deleted claims', async () => {
    const { ctx, tools } = scene();
    mkdirSync(join(disk, LOCAL_VOLUMES_DIR, KEPT_DIR_NAME, '1700000000_pvc-1/pvc-1_shop_old'), { recursive: true });
    const fleet = { ...tools.fleet, provider: { filesOf: () => disk } as unknown as MachineProvider };
    expect(await dataDeleted(ctx, { ...tools, fleet }, { ...wipe, deletes: ['/'] })).toMatchObject([
      { effect: 'deletes-data', name: 'shop/local' },
      { effect: 'deletes-data', name: 'shop/old@pvc-1' },
    ]);
  });
});
