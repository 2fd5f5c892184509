// The older API has the volume on w1.

import { beforeEach, expect, it, onTestFinished } from 'vitest';
import type { OpenBackup } from '../../../../../src/backup/open-backup.ts';
import { rewindPhases } from '../../../../../src/backup/restore/rewind.ts';
import type { Phase } from '../../../../../src/change/plan/step.ts';
import { confirmAttachments, detachMovedPhase } from '../../../../../src/change/recovery/rewind/phases.ts';
import { attachmentName, csiVolumeId } from '../../../../../src/change/volumes/held.ts';
import { protobufField as field } from '../../../../../src/core/formats/protobuf.ts';
import { startApi } from '../../../../helpers/api/kube-server.ts';
import { useDirectory } from '../../../../helpers/system/directory.ts';
import { skipPauses } from '../../../../helpers/system/pauses.ts';
import { withDead } from '../../up/scenario.ts';
import { healthy, Stage, spec, uid } from './stage.ts';

skipPauses(50);
const directory = useDirectory();

const RECORD = { driverName: 'san', volumeHandle: 'lun-7', specVolID: 'pv-1' };
const UID = uid(1);
const POD = `pods/${UID}/volumes/kubernetes.io~csi/pv-1`;
const PLUGIN = 'plugins/kubernetes.io/csi';
const MOVED = [{ name: 'pv-1', from: ['w1'], to: 'w2' }];
const nameOn = (node: string) => attachmentName(csiVolumeId('san', 'lun-7'), node);
const KEY = `/registry/volumeattachments/${nameOn('w1')}`;
const DETACH_FROM_W2 = [
  { method: 'POST', body: { metadata: { name: nameOn('w2'), finalizers: ['external-attacher/san'] } } },
  { method: 'DELETE', path: expect.stringContaining(nameOn('w2')) },
];
const attachmentOn = (nodeName: string, status: object = { attached: true }) => ({
  metadata: { name: nameOn(nodeName), finalizers: ['external-attacher/san'] },
  spec: { attacher: 'san', nodeName, source: { persistentVolumeName: 'pv-1' } },
  status,
});
const stored = (...status: readonly Buffer[]) =>
  Buffer.concat([
    Buffer.from('k8s\0'),
    field(1, 'type'),
    field(2, Buffer.concat([field(1, 'metadata'), field(2, 'spec'), field(3, Buffer.concat(status))])),
  ]);

let stage: Stage;
let attachments: object[];

function store(value: Buffer): void {
  const volumes = new Set(['pv-1']);
  stage.older = { ...stage.older, attachments: new Map([[nameOn('w1'), { key: KEY, value }]]), volumes };
}

beforeEach(() => {
  stage = new Stage(directory);
  store(stored(field(1, 1), field(2, 'slot 0')));
  attachments = [attachmentOn('w1')];
});

function give(node: string, place = POD, mounts = [`${place}/mount`], record: object = RECORD): void {
  stage.record(node, place, record);
  stage.mount(node, mounts);
}

const moved = async () => (await stage.rewind()).movedVolumes;
const unmounted = () => stage.log.filter((line) => line.includes('unmount'));
const keepPodOn = (node: string): void => {
  stage.older = { ...stage.older, pods: new Map([['shop/db-0', { uid: UID, node }]]) };
};

async function writesOf(phase: Phase = detachMovedPhase()) {
  const status = { conditions: [{ type: 'Ready', status: 'True' }] };
  const lists: Record<string, readonly object[]> = {
    volumeattachments: attachments,
    persistentvolumes: [{ metadata: { name: 'pv-1' }, spec: { csi: { driver: 'san', volumeHandle: 'lun-7' } } }],
    nodes: spec.machines.map(({ name }) => ({ metadata: { name }, status })),
  };
  const api = await startApi(stage.ctx, ({ path }) => ({ body: { items: lists[path.split('/').at(-1) ?? ''] } }));
  onTestFinished(api.close);
  await stage.stepOf(phase).run(stage.ctx, { ...stage.tools, kube: async () => api.kube });
  return api.requests.filter(({ method }) => method !== 'GET');
}

it('unmounts a moved volume with its subpaths, then has it detached', async () => {
  const mounts = [`pods/${UID}/volume-subpaths/pv-1/app/0`, `${POD}/mount`, `${PLUGIN}/san/abc/globalmount/lun-7`];
  give('w2', POD, mounts.toReversed());
  give('w2', `${PLUGIN}/san/abc`, [], { ...RECORD, specVolID: undefined });
  expect(await moved()).toEqual(MOVED);
  expect(unmounted()).toEqual(mounts.map((path) => `w2: unmount ${path}`));
  expect(stage.said()).toContain('volume pv-1 has moved from w1 to w2 since the backup');
  stage.cleanUp('w2');
  expect(await writesOf()).toMatchObject(DETACH_FROM_W2);
  expect(await moved()).toEqual([]);
});

it('takes "attached" and the slot from every attachment in etcd, even if nothing seems to have moved', async () => {
  await stage.rewind();
  expect(stage.etcdWrites).toEqual([{ argv: expect.arrayContaining(['put', KEY]), stdin: stored(field(1, 0)) }]);
});

it('deletes an attachment that is encrypted', async () => {
  store(Buffer.from('k8s:enc:aescbc:v1:key:...'));
  await stage.rewind();
  expect(stage.etcdWrites).toMatchObject([{ argv: expect.arrayContaining(['del', KEY]) }]);
});

it('neither resets nor waits for an attachment that its driver had refused before', async () => {
  store(stored(Buffer.concat([field(1, 0), field(3, field(2, 'no such disk'))])));
  const result = await stage.stepOf().run(stage.ctx, stage.tools);
  expect(stage.etcdWrites).toEqual([]);
  attachments = [attachmentOn('w1', { attached: false, attachError: { message: 'no such disk' } })];
  const steps = confirmAttachments.plan(spec, healthy, [result]);
  await writesOf({ ...confirmAttachments, plan: () => steps });
  expect(stage.said()).not.toContain('isLeftUndone');
});

it('waits for the driver to confirm an attachment, and quotes its refusal', async () => {
  await writesOf(confirmAttachments);
  expect(stage.said()).not.toContain('isLeftUndone');
  attachments = [attachmentOn('w1', { attached: false, attachError: { message: 'in use by w2' } })];
  await writesOf(confirmAttachments);
  expect(stage.said()).toMatch(/pods may wait for their volumes[^"]*san has not confirmed pv-1 on w1: in use by w2/);
});

it('detaches a volume that the driver refuses from an unreachable node, once, unless it belongs there', async () => {
  stage.observed = withDead(healthy, 'w2');
  attachments = [attachmentOn('w1', { attached: false, attachError: { message: 'in use by w2' } })];
  expect(await writesOf(confirmAttachments)).toMatchObject(DETACH_FROM_W2);
  attachments.push(attachmentOn('w2'));
  expect(await writesOf(confirmAttachments)).toEqual([]);
});

it('detaches no raw device while it is mapped', async () => {
  const map = () => give('w2', `${PLUGIN}/volumeDevices/pv-1/data`, [`${PLUGIN}/volumeDevices/publish/pv-1/${UID}`]);
  map();
  expect(await moved()).toEqual(MOVED);
  map();
  expect(await writesOf()).toEqual([]);
  expect(stage.said()).toContain('isLeftUndone');
});

it('remembers a move for a second run, and leaves the new mount alone', async () => {
  give('w2');
  await stage.rewind();
  stage.cleanUp('w2');
  give('w1');
  keepPodOn('w1');
  await stage.rewind();
  expect(unmounted()).toEqual([`w2: unmount ${POD}/mount`]);
  expect(await writesOf()).toMatchObject(DETACH_FROM_W2);
});

it('finds a move after a power cut, and does not wait for ever for the kubelet', async () => {
  give('w2', POD, []);
  expect([await moved(), unmounted()]).toEqual([MOVED, []]);
  expect(await writesOf()).toMatchObject(DETACH_FROM_W2);
});

it('does not detach a volume that Kubernetes has given to its new node again', async () => {
  give('w2');
  await stage.rewind();
  attachments = [attachmentOn('w2')];
  give('w2');
  expect(await writesOf()).toEqual([]);
});

it('detaches no volume that has stayed, needs no attachment, is newer, or has only a stale record', async () => {
  give('w1');
  keepPodOn('w1');
  give('w2', POD, []);
  give('w2', `${POD}-nfs`, undefined, { ...RECORD, driverName: 'nfs' });
  give('w2', `${POD}-new`, undefined, { ...RECORD, volumeHandle: 'lun-8', specVolID: 'pv-2' });
  expect([await moved(), await writesOf()]).toEqual([[], []]);
  expect(unmounted()).toEqual([`w2: unmount ${POD}-new/mount`, `w2: unmount ${POD}-nfs/mount`]);
  expect(stage.said()).toContain('volume pv-2 is not in the backup');
});

const phasesFor = (objects: object) =>
  rewindPhases({ meta: { objects }, files: new Map() } as unknown as OpenBackup, ['cp1']);

it("warns in a restore's plan about Longhorn", async () => {
  const step = stage.stepOf(phasesFor({ 'longhorn.io/volumes': 1 }).beforeApi[0]);
  expect((await step.explain?.(stage.ctx, stage.tools))?.slice(0, 1)).toEqual([
    { warning: expect.stringContaining('longhorn.io/docs') },
  ]);
});

it('asks no driver after the restore of a backup without attached volumes', () => {
  expect(phasesFor({ minions: 3, persistentvolumes: 3, csidrivers: 1 })).toMatchObject({ afterNodes: [], atEnd: [] });
});
