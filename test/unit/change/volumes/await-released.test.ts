// Drains and shutdowns wait for volumes, and stop storage after its clients.
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import script from '../../../../src/change/volumes/staged-volumes.sh';
import type { V1Pod, V1Volume } from '../../../../src/cluster/kube/api-types.ts';
import { DeadlineError, QuorateError } from '../../../../src/core/errors.ts';
import { renderScript } from '../../../../src/node/scripts/script.ts';
import { podOn } from '../../../helpers/api/pod-on.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';
import { StorageNode } from './storage-node.ts';

skipPauses();

type Source = Omit<V1Volume, 'name'>;

const CLAIM = { persistentVolumeClaim: { claimName: 'data' } };
const NFS = { nfs: { server: 'files', path: '/' } };
const EBS = { awsElasticBlockStore: { volumeID: 'vol-1' } };
const MOUNTED = 'volume pv-1 (claim shop/data) is still mounted on w1';
const RELEASED = ['evict db', 'unpublished', 'unstaged', 'detached'];
const OPERATIONS = ['drain', 'shutDown'] as const;

const db = (source: Source = CLAIM, kind = 'StatefulSet'): V1Pod =>
  podOn('w1', 'db', kind, { volumes: [{ name: 'disk', ...source }] });
const ofDriver = (pod: V1Pod): V1Pod => ({ ...pod, metadata: { ...pod.metadata, namespace: 'storage' } });
const registry = { name: 'registry', hostPath: { path: '/var/lib/kubelet/plugins_registry' } };
const PLUGIN = ofDriver(podOn('w1', 'plugin', 'DaemonSet', { volumes: [registry] }));
const ATTACHER = ofDriver(podOn('w1', 'attacher', 'ReplicaSet'));

const hanging = (...others: V1Pod[]): StorageNode => new StorageNode(...others, db()).bind('data').attach();

function working(...others: V1Pod[]): StorageNode {
  const node = hanging(...others);
  node.teardown.db = [node.unpublish, node.unstage, node.detach];
  return node;
}

describe('public bug reports', () => {
  it.each(OPERATIONS)('vsphere-csi-driver#359: %s ends only after the detachment', async (operation) => {
    const node = working();
    await node[operation]();
    expect([node.log, node.warnings]).toEqual([RELEASED, []]);
  });

  it("cluster-api#6285: a DaemonSet's volume does not block", async () => {
    const node = new StorageNode(db(CLAIM, 'DaemonSet')).bind('data').attach();
    await node.drain();
    expect([node.log, node.warnings]).toEqual([[], []]);
  });

  it('karpenter#944: the driver outlives the volume', async () => {
    const node = working(PLUGIN, ATTACHER);
    await node.drain();
    expect(node.log).toEqual([...RELEASED, 'evict attacher']);
  });

  it.each(OPERATIONS)('rook#6327: in %s, an NFS server outlives the mounts of its clients', async (operation) => {
    const containers = [{ name: 'nfs', ports: [{ containerPort: 2049 }] }];
    const node = new StorageNode(podOn('w1', 'files', 'ReplicaSet', { containers }), db()).bind('data', NFS);
    node.teardown.db = [node.unpublish];
    await node[operation]();
    expect(node.log).toEqual(['evict db', 'unpublished', 'evict files']);
  });

  it('kubernetes#123960: an inline NFS volume that hangs is named, and the hint lets the reboot go on', async () => {
    const node = new StorageNode(db(NFS));
    node.teardown.db = [];
    await expect(node.drain()).rejects.toMatchObject({
      message: expect.stringContaining('volume disk of pod shop/db is still mounted on w1'),
      hint: expect.stringContaining('node/w1 quorate/accept-outage=true'),
    });
    node.patch({ metadata: { annotations: { 'quorate/accept-outage': 'true' } } });
    await node.drain();
    expect(node.warnings).toEqual([expect.stringContaining('accepted')]);
  });

  it("proxmox-csi-plugin#392: a detachment that fails stops the run, with the driver's error", async () => {
    const node = hanging().attach({ attached: false, detachError: { message: 'deadline exceeded' } });
    node.unstage();
    await expect(node.drain()).rejects.toMatchObject({
      message: expect.stringContaining('is still attached to w1: deadline exceeded'),
      hint: expect.stringContaining('describe volumeattachment csi-'),
    });
  });
});

describe('a volume that stays mounted', () => {
  it('fails the drain, which keeps the driver and lifts its cordon, until the volume is annotated', async () => {
    const node = hanging(PLUGIN, ATTACHER);
    await expect(node.drain()).rejects.toMatchObject({
      code: 'DRAIN_BLOCKED',
      hint: expect.stringContaining('pv/pv-1 quorate/accept-outage=true'),
      data: { volumes: [{ name: 'pv-1', claim: 'shop/data', state: 'mounted' }] },
    });
    expect([node.log, node.api.nodes.w1?.spec]).toEqual([['evict db'], {}]);
    const metadata = { name: 'pv-1', annotations: { 'quorate/accept-outage': 'true' } };
    Object.assign(node.api.objects.get('PersistentVolume', 'pv-1') ?? {}, { metadata });
    await node.drain();
    expect(node.log).toEqual(['evict db', 'evict attacher']);
  });

  it('is named at --timeout, and the next run waits although the pod is gone', async () => {
    const node = hanging(PLUGIN, ATTACHER);
    const interrupt = () => node.ctx.abort.abort(new DeadlineError('--timeout has passed'));
    node.teardown.db = [node.unpublish, interrupt, node.unstage, node.detach];
    await expect(node.drain()).rejects.toThrow(`--timeout has passed\n  ${MOUNTED}`);
    await node.drain();
    expect(node.log).toEqual([...RELEASED, 'evict attacher']);
  });

  it.each<[string, (node: StorageNode) => Promise<void>]>([
    ['repair', (node) => node.drain({ mode: 'repair' })],
    ['shutdown', (node) => node.shutDown()],
  ])('is a warning in a %s', async (_what, run) => {
    const node = hanging();
    await run(node);
    expect(node.warnings).toEqual([expect.stringContaining(`${MOUNTED}; not waiting: gave up after`)]);
  });

  it('is a warning once the node dies', async () => {
    const node = hanging();
    node.teardown.db = [() => node.patch({ status: { conditions: [{ type: 'Ready', status: 'Unknown' }] } })];
    await node.drain();
    expect(node.warnings).toEqual([`${MOUNTED}; not waiting: the node is not Ready`]);
  });
});

describe.each([
  ['DaemonSet', undefined],
  ['StatefulSet', 'DRAIN_BLOCKED'],
])('the volume of a %s', (kind, code) => {
  const inUse = (source: Source, id: string): StorageNode => {
    const node = new StorageNode(db(source, kind));
    node.patch({ status: { volumesInUse: [`kubernetes.io/${id}`] } });
    return node;
  };
  it.each<[string, () => StorageNode]>([
    ['ephemeral', () => new StorageNode(db({ ephemeral: {} }, kind)).bind('db-disk').attach()],
    ['migrated', () => new StorageNode(db(CLAIM, kind)).bind('data', EBS).attach()],
    ['migrated and inline', () => new StorageNode(db(EBS, kind)).attach({}, { inlineVolumeSpec: {} })],
    ['iSCSI', () => inUse({ iscsi: { targetPortal: 'san:3260', iqn: 'iqn.a', lun: 0 } }, 'iscsi/san:3260:iqn.a:0')],
    ['Fibre Channel', () => inUse({ fc: { targetWWNs: ['a', 'b'], lun: 2 } }, 'fc/[a b]:2')],
  ])(`that is %s ${code ? 'blocks' : 'does not block'}`, async (_what, make) => {
    const drained = make().drain({ drain: { deadlineMs: 5_000 } });
    expect(await drained.catch((error: QuorateError) => error.code)).toBe(code);
  });
});

describe('a drain', () => {
  it('does not wait for the attachment of a deleted PersistentVolume', async () => {
    const node = new StorageNode().attach();
    node.unstage();
    await expect(node.drain()).resolves.toBeUndefined();
  });

  it.each([
    ['that only a finalizer holds', NFS, 0],
    ['with a local volume', { local: { path: '/data' } }, 30],
  ])('does not wait for an ended pod %s', async (_what, source, deletionGracePeriodSeconds) => {
    const metadata = { ...db().metadata, deletionTimestamp: '2026-01-01T00:00:00Z', deletionGracePeriodSeconds };
    const node = new StorageNode({ ...db(), metadata, status: { phase: 'Failed' } }).bind('data', source);
    await expect(node.drain()).resolves.toBeUndefined();
  });

  it('fails if it cannot read the attachments', async () => {
    const node = working();
    const { onRequest } = node.api;
    node.api.onRequest = (line) => {
      onRequest(line);
      if (line.endsWith('/volumeattachments')) throw new QuorateError('KUBE_FAILED', 'forbidden');
    };
    await expect(node.drain()).rejects.toThrow('are unmounted and detached: forbidden');
  });

  it('refuses storage without a controller before any eviction', async () => {
    const node = working(PLUGIN, ofDriver(podOn('w1', 'bare')));
    await expect(node.drain()).rejects.toThrow('without a controller');
    expect(node.log).toEqual([]);
  });

  it("does not start with an attacher that Longhorn's budget holds until all volumes are detached", async () => {
    const containers = [{ name: 'attacher', image: 'longhornio/csi-attacher:v4' }];
    const attacher = podOn('w1', 'attacher', 'ReplicaSet', { containers });
    const node = working({ ...attacher, metadata: { ...attacher.metadata, labels: { app: 'csi' } } });
    node.api.apps.add({ name: 'csi', nodes: [], minAvailable: 1 });
    await node.drain();
    expect(node.log).toEqual([...RELEASED, 'evict attacher']);
  });
});

describe('a volume without attachment', () => {
  function staged(): StorageNode {
    const node = new StorageNode(db()).bind('data');
    node.api.objects.set('CSIDriver', [{ metadata: { name: 'san.test' }, spec: { attachRequired: false } }]);
    node.staged = () => '{"driverName":"san.test","volumeHandle":"lun^1"}\n';
    return node;
  }

  it('holds the drain until the machine has unstaged it', async () => {
    const node = staged();
    node.teardown.db = [node.unpublish, node.unstage];
    await node.drain();
    expect([node.log.at(-1), node.warnings]).toEqual(['unstaged', []]);
  });

  it('is a warning if it is never unstaged', async () => {
    const node = staged();
    await node.drain();
    expect(node.warnings).toEqual([expect.stringContaining(MOUNTED)]);
  });

  it('is a warning if the machine is unreachable', async () => {
    const node = staged();
    node.staged = () => {
      throw new QuorateError('MACHINE_UNREACHABLE', 'no route');
    };
    await node.drain();
    expect(node.warnings).toEqual(['cannot tell whether w1 has unmounted the volumes of san.test: no route']);
  });

  it("is found in the kubelet's directory, unless an earlier boot has staged it", () => {
    const root = mkdtempSync(join(tmpdir(), 'staged-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    const text = `pgrep() { echo "7 kubelet --root-dir=$0"; }\n${renderScript(script)}`;
    const run = () => execFileSync('sh', ['-c', text, root], { encoding: 'utf8' });
    expect(run()).toBe('');
    for (const name of ['new', 'old']) {
      const directory = join(root, 'plugins/kubernetes.io/csi/san.test', name);
      mkdirSync(directory, { recursive: true });
      writeFileSync(join(directory, 'vol_data.json'), `${name}\n`);
      if (name === 'old') utimesSync(join(directory, 'vol_data.json'), 1, 1);
    }
    expect(run()).toBe('new\n');
  });
});
