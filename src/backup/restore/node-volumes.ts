// The CSI volumes of a machine, from its kubelet's records and its mount table. Needs no API.
import * as z from 'zod';
import { csiVolumeId } from '../../change/volumes/held.ts';
import type { Context } from '../../core/context.ts';
import { parseJson } from '../../core/text.ts';
import type { Machine } from '../../machines/machine.ts';
import type { NodeLayout } from '../../node/layout.ts';
import { renderScript } from '../../node/script.ts';
import listScript from '../../node/scripts/csi-volumes.sh';
import stopScript from '../../node/scripts/stop-volume-users.sh';

/** The kubelet deletes its records when it cleans up, and a restore that is run again must still detach the volumes. */
const MOVED_VOLUMES_PATH = '/var/lib/quorate/moved-volumes.json';
const READ_DEADLINE_MS = 30_000;
/** A minute for the pods, and the two that the kubelet gives an unmount. */
const STOP_DEADLINE_MS = 180_000;

/** vol_data.json (pkg/volume/csi). That of a staging directory has only the first two fields. */
const kubeletRecord = z.object({
  driverName: z.string(),
  volumeHandle: z.string(),
  specVolID: z.string().optional(),
  nodeName: z.string().optional(),
});
type KubeletRecord = z.infer<typeof kubeletRecord>;

export interface NodeVolume {
  /** As in a Node's volumesInUse. */
  readonly id: string;
  readonly record: KubeletRecord;
  readonly mounts: readonly string[];
  /** The kubelet has not cleaned up after it. Its records outlive a power cut. */
  readonly isRecorded: boolean;
  /** A restore has found that it has moved here, and has not detached it yet. */
  readonly isNoted: boolean;
}

export interface NodeVolumes {
  readonly machine: Machine;
  readonly node: string;
  readonly volumes: readonly NodeVolume[];
}

/** Throws the errors of Machine.exec. */
export async function readNodeVolumes(ctx: Context, machine: Machine, kubelet?: NodeLayout): Promise<NodeVolumes> {
  const script = renderScript(listScript, { MOVED_VOLUMES_PATH });
  const argv = ['sh', '-c', script, 'csi-volumes', kubelet?.rootDir ?? '/var/lib/kubelet'];
  const volumes = parseVolumes((await machine.exec(ctx, argv, { timeoutMs: READ_DEADLINE_MS })).stdout);
  const [recorded] = volumes.flatMap(({ record }) => record.nodeName ?? []);
  return { machine, node: recorded ?? kubelet?.name ?? machine.name, volumes };
}

function parseVolumes(output: string): readonly NodeVolume[] {
  const lines = output.split('\n').map((line) => line.split('\t'));
  const linesOf = (kind: string) => lines.filter(([first]) => first === kind);
  const targets = linesOf('mount').map(([, target = '']) => target);
  const volumes = new Map<string, NodeVolume>();
  const add = (record: KubeletRecord, found: Partial<NodeVolume>): void => {
    const id = csiVolumeId(record.driverName, record.volumeHandle);
    const known = volumes.get(id) ?? { id, record, mounts: [], isRecorded: false, isNoted: false };
    const mounts = [...new Set([...known.mounts, ...(found.mounts ?? [])])];
    volumes.set(id, { ...known, ...found, mounts, record: { ...known.record, ...record } });
  };
  for (const [, json = ''] of linesOf('noted'))
    for (const record of kubeletRecord.array().safeParse(parseJson(json)).data ?? []) add(record, { isNoted: true });
  for (const [, json = '', directory = ''] of linesOf('record')) {
    // A power cut can leave an empty file.
    const record = kubeletRecord.safeParse(parseJson(json)).data;
    if (record !== undefined) add(record, { isRecorded: true, mounts: mountsOf(directory, targets) });
  }
  return [...volumes.values()];
}

/** `directory`: of a record. The kubelet's root may be a link, so only the path below it is compared. */
function mountsOf(directory: string, targets: readonly string[]): readonly string[] {
  const places = [
    directory,
    directory.replace('/volumes/kubernetes.io~csi/', '/volume-subpaths/'),
    directory.replace(/volumeDevices\/(.+)\/data$/, 'volumeDevices/publish/$1'),
  ];
  return targets.filter((target) => places.some((place) => target.includes(`/${place}/`))).reverse();
}

/** Replaces the machine's note. Throws the errors of Machine.exec. */
export async function noteMoved(ctx: Context, machine: Machine, volumes: readonly NodeVolume[]): Promise<void> {
  const content = JSON.stringify(volumes.map(({ record }) => record));
  if (volumes.length > 0) await machine.writeFiles(ctx, [{ path: MOVED_VOLUMES_PATH, content, mode: 0o600 }]);
  else await machine.exec(ctx, ['rm', '-f', MOVED_VOLUMES_PATH]);
}

/** Stops the volumes' pods, and unmounts them. No API server may run. Throws the errors of Machine.exec. */
export async function stopUsers(ctx: Context, machine: Machine, volumes: readonly NodeVolume[]): Promise<void> {
  const mounts = volumes.flatMap((volume) => volume.mounts);
  if (mounts.length === 0) return;
  const uids = mounts.flatMap((path) => /\/(?:pods|publish\/[^/]+)\/([0-9a-f-]{36})(?:\/|$)/.exec(path)?.[1] ?? []);
  // With systemd's cgroup driver, a UID has underscores.
  const groups = [...new Set(uids)].map((uid) => `pod${uid.replaceAll('-', '[-_]')}`).join('|');
  const argv = ['sh', '-c', renderScript(stopScript), 'stop-volume-users', groups, ...mounts];
  await machine.exec(ctx, argv, { timeoutMs: STOP_DEADLINE_MS });
}
