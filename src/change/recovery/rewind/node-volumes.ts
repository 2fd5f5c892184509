// The volumes of a machine, from its mount table and its kubelet's records. Needs no API.
import * as z from 'zod';
import type { Context } from '../../../core/context.ts';
import { parseJson } from '../../../core/text.ts';
import type { Machine } from '../../../machines/machine.ts';
import type { NodeLayout } from '../../../node/facts/layout.ts';
import { renderScript, runScript } from '../../../node/scripts/script.ts';
import { csiVolumeId } from '../../volumes/held.ts';
import listScript from './list-mounts.sh';
import releaseScript from './release-mounts.sh';

/**
 * The CSI volumes that have moved to this node since the backup. The kubelet deletes its vol_data.json once their pods
 * have stopped, and a restore that is run again must still detach them.
 */
const MOVED_VOLUMES_PATH = '/var/lib/quorate/moved-volumes.json';
/** The mounts that a run could not unmount. It lies in /run, because a reboot ends every mount. */
const UNRELEASED_PATH = '/run/quorate/unreleased-mounts';
const READ_DEADLINE_MS = 30_000;
/** The kubelet's own timeout for an unmount. */
const RELEASE_DEADLINE_MS = 120_000;
/** The kubelet's own tmpfs, which no second pod can mount. */
const PRIVATE_VOLUME = /\/volumes\/kubernetes\.io~(empty-dir|projected|secret|configmap|downward-api)\//;

/** vol_data.json (pkg/volume/csi). That of a staging directory has only the first two fields. */
const kubeletRecord = z.object({
  driverName: z.string(),
  volumeHandle: z.string(),
  specVolID: z.string().optional(),
  nodeName: z.string().optional(),
});
type KubeletRecord = z.infer<typeof kubeletRecord>;

export interface Mount {
  readonly target: string;
  /** MAJOR:MINOR. */
  readonly device: string;
  /** The UID of its pod. A staged volume has none. */
  readonly pod?: string;
}

/** A CSI volume. */
export interface NodeVolume {
  /** As in a Node's volumesInUse. */
  readonly id: string;
  readonly record: KubeletRecord;
  readonly mounts: readonly Mount[];
  /** The UIDs of the pods that the kubelet has given it to. */
  readonly pods: readonly string[];
  /** The kubelet still has a vol_data.json for the volume. Unlike a mount, that file outlives a power cut. */
  readonly isRecorded: boolean;
  /** MOVED_VOLUMES_PATH lists the volume. */
  readonly isNoted: boolean;
}

export interface NodeVolumes {
  readonly machine: Machine;
  readonly node: string;
  /** Of every kind of volume, the newest first. */
  readonly mounts: readonly Mount[];
  readonly volumes: readonly NodeVolume[];
  readonly hasContainers: boolean;
  /** The IDs of the containers that register a CSI plugin. */
  readonly plugins: readonly string[];
}

const LIST_SCRIPT = renderScript(listScript, { MOVED_VOLUMES_PATH });

/** Throws the errors of Machine.exec. */
export async function readNodeVolumes(ctx: Context, machine: Machine, kubelet?: NodeLayout): Promise<NodeVolumes> {
  const args = [kubelet?.rootDir ?? '/var/lib/kubelet'];
  const { records } = await runScript(ctx, machine, LIST_SCRIPT, args, { timeoutMs: READ_DEADLINE_MS });
  const mounts = records('mount')
    .map(([target = '', device = '']): Mount => ({ target, device, pod: podOf(target) }))
    .filter(({ target }) => !PRIVATE_VOLUME.test(target))
    .reverse();
  const volumes = csiVolumes(records('noted').flat(), records('record'), mounts);
  const [recorded] = volumes.flatMap(({ record }) => record.nodeName ?? []);
  const node = recorded ?? kubelet?.name ?? machine.name;
  const hasContainers = records('containers').length > 0;
  return { machine, node, mounts, volumes, hasContainers, plugins: records('plugin').flat() };
}

/** The pod's UID in `pods/UID/volumes/…`, or for a raw block device in `volumeDevices/…/UID`. */
function podOf(path: string): string | undefined {
  return (/(?:^|\/)pods\/([0-9a-f-]{32,36})\//.exec(path) ?? /\/volumeDevices\/.+\/([0-9a-f-]{36})$/.exec(path))?.[1];
}

function csiVolumes(
  notes: readonly string[],
  records: readonly (readonly string[])[],
  all: readonly Mount[],
): readonly NodeVolume[] {
  const volumes = new Map<string, NodeVolume>();
  const add = (record: KubeletRecord, found: Partial<NodeVolume>): void => {
    const id = csiVolumeId(record.driverName, record.volumeHandle);
    const known = volumes.get(id) ?? { id, record, mounts: [], pods: [], isRecorded: false, isNoted: false };
    const [mounts, pods] = [
      [...known.mounts, ...(found.mounts ?? [])],
      [...known.pods, ...(found.pods ?? [])],
    ];
    volumes.set(id, { ...known, ...found, mounts, pods, record: { ...known.record, ...record } });
  };
  for (const json of notes)
    for (const record of kubeletRecord.array().safeParse(parseJson(json)).data ?? []) add(record, { isNoted: true });
  for (const [json = '', directory = ''] of records) {
    // A power cut can leave an empty file.
    const record = kubeletRecord.safeParse(parseJson(json)).data;
    const mounts = mountsOf(directory, all);
    const pods = [podOf(directory) ?? [], mounts.flatMap(({ pod }) => pod ?? [])].flat();
    if (record !== undefined) add(record, { isRecorded: true, mounts, pods });
  }
  return [...volumes.values()];
}

/** `directory`: of a record, below the kubelet's root. */
function mountsOf(directory: string, mounts: readonly Mount[]): readonly Mount[] {
  const places = [
    directory,
    directory.replace('/volumes/kubernetes.io~csi/', '/volume-subpaths/'),
    ...['publish', 'staging'].map((name) =>
      directory.replace(/volumeDevices\/(.+)\/data$/, `volumeDevices/${name}/$1`),
    ),
  ];
  return mounts.filter(({ target }) => places.some((place) => `${target}/`.includes(`/${place}/`)));
}

/** The mounts that none of the staying pods needs. */
export function unusedMounts({ mounts, volumes }: NodeVolumes, stays: (uid: string) => boolean): readonly Mount[] {
  const usedDevices = new Set(mounts.flatMap(({ pod, device }) => (pod !== undefined && stays(pod) ? device : [])));
  // A driver may give a pod another file system than the one that it has staged.
  const ofUsedVolumes = new Set(volumes.flatMap((volume) => (volume.pods.some(stays) ? volume.mounts : [])));
  return mounts.filter((mount) =>
    mount.pod === undefined ? !usedDevices.has(mount.device) && !ofUsedVolumes.has(mount) : !stays(mount.pod),
  );
}

/** Replaces MOVED_VOLUMES_PATH. Throws the errors of Machine.exec. */
export async function noteMoved(ctx: Context, machine: Machine, volumes: readonly NodeVolume[]): Promise<void> {
  const content = JSON.stringify(volumes.map(({ record }) => record));
  if (volumes.length > 0) await machine.writeFiles(ctx, [{ path: MOVED_VOLUMES_PATH, content, mode: 0o600 }]);
  else await machine.exec(ctx, ['rm', '-f', MOVED_VOLUMES_PATH]);
}

const RELEASE_SCRIPT = renderScript(releaseScript, { UNRELEASED_PATH });

/** Unmounts `mounts`, and checks those in UNRELEASED_PATH. Throws the errors of Machine.exec. */
export async function releaseMounts(ctx: Context, machine: Machine, mounts: readonly Mount[]): Promise<void> {
  const targets = mounts.map(({ target }) => target);
  await runScript(ctx, machine, RELEASE_SCRIPT, targets, { timeoutMs: RELEASE_DEADLINE_MS });
}
