// The real listing script reads a directory for each worker. The backup has the volume on w1.
import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { movedVolumesIn, returnMovedVolumes, unmountMovedVolumes } from '../../../src/backup/restore/volumes.ts';
import { type Phase, type Step, withObserved } from '../../../src/change/step.ts';
import { attachmentName, csiVolumeId } from '../../../src/change/volumes/held.ts';
import type { Observation } from '../../../src/cluster/observe/observed.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import type { Machine } from '../../../src/machines/machine.ts';
import { recordingContext } from '../../helpers/context.ts';
import { useDirectory } from '../../helpers/directory.ts';
import { startApi } from '../../helpers/kube-server.ts';
import { healthyCluster } from '../../helpers/observed.ts';
import { skipPauses } from '../../helpers/pauses.ts';
import { recordingTools } from '../../helpers/recording-tools.ts';
import { makeSpec } from '../../helpers/spec.ts';
import { withDead } from '../change/phases/scenario.ts';

skipPauses(50);
const directory = useDirectory();
const spec = makeSpec();
const healthy = await healthyCluster(spec);

const BACKUP = { objects: { volumeattachments: 1 } };
const RECORD = { driverName: 'san', volumeHandle: 'lun-7', specVolID: 'pv-1' };
const UID = '11111111-2222-3333-4444-555555555555';
const GROUP = `pod${UID.replaceAll('-', '[-_]')}`;
const POD = `pods/${UID}/volumes/kubernetes.io~csi/pv-1`;
const PLUGIN = 'plugins/kubernetes.io/csi';
const MOVED = [{ name: 'pv-1', from: ['w1'], to: 'w2' }];
const nameOn = (node: string) => attachmentName(csiVolumeId('san', 'lun-7'), node);
const ATTACH_TO_W1 = { method: 'PATCH', path: expect.stringContaining(`${nameOn('w1')}/status`) };
const DETACH_FROM_W2 = [
  { method: 'POST', body: { metadata: { name: nameOn('w2'), finalizers: ['external-attacher/san'] } } },
  { method: 'DELETE', path: expect.stringContaining(nameOn('w2')) },
];
const attachmentOn = (nodeName: string) => ({
  metadata: { name: nameOn(nodeName), finalizers: ['external-attacher/san'] },
  spec: { attacher: 'san', nodeName, source: { persistentVolumeName: 'pv-1' } },
  status: { attached: true },
});

function write(node: string, path: string, content: string | Uint8Array): void {
  mkdirSync(dirname(join(directory, node, path)), { recursive: true });
  writeFileSync(join(directory, node, path), content);
}

/** The kubelet's root is a link to /data. */
function give(node: string, place = POD, mounts = [`${place}/mount`], record: object = RECORD): void {
  write(node, `var/lib/kubelet/${place}/vol_data.json`, JSON.stringify(record));
  appendFileSync(
    join(directory, node, 'mounts'),
    mounts.map((path) => `/dev/sdb /data/${path} ext4 rw 0 0\n`).join(''),
  );
}

const cleanUp = (node: string) => rmSync(join(directory, node, 'var/lib/kubelet'), { recursive: true });

function stepOf([phase]: readonly Phase[], observed: Observation): Step {
  return (phase && withObserved(phase, observed)?.plan(spec)[0]) ?? expect.fail('no step');
}

async function restoring({ observed = healthy as Observation, doesHang = false } = {}) {
  const ctx = recordingContext();
  const attachments = [attachmentOn('w1')];
  const nodes = spec.machines.map(({ name }) => ({ metadata: { name } }));
  const persistentvolumes = [{ metadata: { name: 'pv-1' } }];
  const lists: Record<string, typeof nodes> = {
    volumeattachments: attachments,
    persistentvolumes,
    nodes,
    minions: nodes,
  };
  const api = await startApi(ctx, ({ path }) => ({ body: { items: lists[path.split('/').at(-1) ?? ''] } }));
  onTestFinished(api.close);
  const stops: (readonly string[])[] = [];
  const answer = (node: string, argv: readonly string[]): string => {
    const prefix = argv.find((word) => word.startsWith('/registry/'));
    if (prefix)
      return (lists[prefix.split('/')[2] ?? ''] ?? []).map(({ metadata }) => `${prefix}${metadata.name}\n\n`).join('');
    if (argv[3] === 'stop-volume-users') {
      if (doesHang) throw new QuorateError('COMMAND_TIMED_OUT', 'timed out');
      stops.push([node, ...argv.slice(4)]);
      write(node, 'mounts', '');
      return '';
    }
    const root = join(directory, node);
    const [program = '', ...args] = argv.map((word) =>
      word.replaceAll('/var/lib/', `${root}/var/lib/`).replace('/proc/1', root),
    );
    return execFileSync(program, args, { encoding: 'utf8' });
  };
  const machine = (name: string): Machine => ({
    ...recordingTools(spec, (argv) => answer(name, argv)).tools.fleet.machine(name),
    writeFiles: async (_ctx, files) => {
      for (const { path, content } of files) write(name, path, content);
    },
  });
  const base = recordingTools(spec).tools;
  const tools = { ...base, fleet: { ...base.fleet, machine }, kube: async () => api.kube };
  return {
    stops,
    attachments,
    said: () => JSON.stringify(ctx.events),
    unmount: async () => movedVolumesIn([await stepOf(unmountMovedVolumes(BACKUP), observed).run(ctx, tools)]),
    writesOfReturn: async () => {
      await stepOf(returnMovedVolumes(BACKUP), observed).run(ctx, tools);
      return api.requests.filter(({ method }) => method !== 'GET');
    },
  };
}

it('unmounts a moved volume with its subpaths, then has it detached and attached', async () => {
  const mounts = [`pods/${UID}/volume-subpaths/pv-1/app/0`, `${POD}/mount`, `${PLUGIN}/san/abc/globalmount/lun-7`];
  give('w2', POD, [...mounts, `${POD}0/mount`].reverse());
  give('w2', `${PLUGIN}/san/abc`, [], { ...RECORD, specVolID: undefined });
  const restore = await restoring();
  expect(await restore.unmount()).toEqual(MOVED);
  expect(restore.stops).toEqual([['w2', GROUP, ...mounts.map((path) => `/data/${path}`)]]);
  expect(restore.said()).toContain('volume pv-1 has moved from w1 to w2 since the backup');
  cleanUp('w2');
  expect(await restore.writesOfReturn()).toMatchObject([...DETACH_FROM_W2, ATTACH_TO_W1]);
  expect(await restore.unmount()).toEqual([]);
});

it('stops the pod of a raw device, and detaches nothing while that is mapped', async () => {
  const map = () => give('w2', `${PLUGIN}/volumeDevices/pv-1/data`, [`${PLUGIN}/volumeDevices/publish/pv-1/${UID}`]);
  map();
  const restore = await restoring();
  expect(await restore.unmount()).toEqual(MOVED);
  expect(restore.stops[0]?.[1]).toBe(GROUP);
  map();
  expect(await restore.writesOfReturn()).toEqual([]);
  expect(restore.said()).toContain('isLeftUndone');
});

it('remembers a move for a second run, and leaves the new mount alone', async () => {
  give('w2');
  await (await restoring()).unmount();
  cleanUp('w2');
  give('w1');
  const again = await restoring();
  await again.unmount();
  expect(again.stops).toEqual([]);
  expect(await again.writesOfReturn()).toMatchObject(DETACH_FROM_W2);
});

it('finds a move after a power cut, and does not wait for ever for the kubelet', async () => {
  give('w2', POD, []);
  const restore = await restoring();
  expect([await restore.unmount(), restore.stops]).toEqual([MOVED, []]);
  expect(await restore.writesOfReturn()).toMatchObject([...DETACH_FROM_W2, ATTACH_TO_W1]);
});

it('does not detach a volume that Kubernetes has given to its new node again', async () => {
  give('w2');
  const restore = await restoring();
  await restore.unmount();
  restore.attachments[0] = attachmentOn('w2');
  give('w2');
  expect(await restore.writesOfReturn()).toEqual([]);
});

it('touches no volume that has stayed, needs no attachment, is newer, or has only a stale record', async () => {
  give('w1');
  give('w2', POD, []);
  give('w2', `${POD}-nfs`, undefined, { ...RECORD, driverName: 'nfs' });
  give('w2', `${POD}-new`, undefined, { ...RECORD, volumeHandle: 'lun-8', specVolID: 'pv-2' });
  const restore = await restoring();
  expect([await restore.unmount(), restore.stops, await restore.writesOfReturn()]).toEqual([[], [], []]);
  expect(restore.said()).toContain('volume pv-2 is not in the backup');
});

it('attaches a volume that no node has, unless a node could not be checked', async () => {
  expect(await (await restoring()).writesOfReturn()).toMatchObject([ATTACH_TO_W1]);
  const restore = await restoring({ observed: withDead(healthy, 'w2') });
  expect([await restore.unmount(), await restore.writesOfReturn()]).toEqual([[], []]);
  expect(restore.said()).toContain('volume pv-1 is not mounted on w1, and may be in use on w2');
});

it('fails before the API starts if a moved volume hangs', async () => {
  give('w2');
  await expect((await restoring({ doesHang: true })).unmount()).rejects.toThrow('w2 cannot unmount pv-1');
});

it('warns in the plan about Longhorn and unreachable nodes', async () => {
  const step = stepOf(unmountMovedVolumes({ objects: { 'longhorn.io/volumes': 1 } }), withDead(healthy, 'w2'));
  expect(await step.explain?.(recordingContext(), recordingTools(spec).tools)).toEqual([
    { warning: expect.stringContaining('longhorn.io/docs') },
    { warning: expect.stringContaining('w2 is unreachable') },
  ]);
});

it('has no phase for a backup without attached volumes', () => {
  const backup = { objects: { persistentvolumes: 3, csidrivers: 1 } };
  expect([...unmountMovedVolumes(backup), ...returnMovedVolumes(backup)]).toEqual([]);
});
