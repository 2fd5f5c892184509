// Finds the CSI volumes that have moved since the backup. It reads only etcd's keys: values may be encrypted.
import { attachmentName } from '../../change/volumes/held.ts';
import { LARGE_REQUEST_FLAG, LARGE_REQUEST_OPTIONS } from '../../cluster/etcd/deadline.ts';
import { etcdctl, queryAnyMember } from '../../cluster/etcd/etcdctl.ts';
import type { Context } from '../../core/context.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import type { Machine } from '../../machines/machine.ts';
import type { NodeVolume, NodeVolumes } from './node-volumes.ts';

export interface MovedVolume {
  /** Of its PersistentVolume, or else the driver's handle. */
  readonly name: string;
  /** The nodes that have it in the backup, and not any more. */
  readonly from: readonly string[];
  readonly to: string;
}

/** The names of the backup's objects. */
export type StoredNames = Readonly<Record<'attachments' | 'volumes' | 'nodes', ReadonlySet<string>>>;

export interface Move extends MovedVolume {
  readonly volume: NodeVolume;
  /** False for a newer volume, which no restored pod can claim. */
  readonly isInBackup: boolean;
}

/** Throws ETCD_UNAVAILABLE. */
export function readStoredNames(ctx: Context, members: readonly Machine[]): Promise<StoredNames> {
  return queryAnyMember(ctx, members, async (member) => {
    const namesOf = async (resource: string): Promise<ReadonlySet<string>> => {
      const prefix = `/registry/${resource}/`;
      const argv = etcdctl('get', prefix, '--prefix', '--keys-only', LARGE_REQUEST_FLAG);
      const keys = (await member.exec(ctx, argv, LARGE_REQUEST_OPTIONS)).stdout.split('\n').filter(Boolean);
      return new Set(keys.map((key) => key.slice(prefix.length)));
    };
    return {
      attachments: await namesOf('volumeattachments'),
      volumes: await namesOf('persistentvolumes'),
      nodes: await namesOf('minions'),
    };
  });
}

/** The names that the VolumeAttachments of the chosen volumes must have. */
export function attachmentsOf(
  nodes: readonly NodeVolumes[],
  isChosen: (volume: NodeVolume) => boolean,
): ReadonlySet<string> {
  return new Set(
    nodes.flatMap(({ node, volumes }) => volumes.filter(isChosen).map(({ id }) => attachmentName(id, node))),
  );
}

export const isMounted = ({ mounts }: NodeVolume): boolean => mounts.length > 0;

export function findMoves(stored: StoredNames, nodes: readonly NodeVolumes[]): readonly Move[] {
  const all = nodes.flatMap(({ volumes }) => volumes);
  const isStored = ({ id }: NodeVolume, node: string) => stored.attachments.has(attachmentName(id, node));
  const storedOn = (volume: NodeVolume) => [...stored.nodes].filter((node) => isStored(volume, node));
  // The volumes of drivers without attachment, such as NFS, would all look moved.
  const drivers = [...new Set(all.map(({ record }) => record.driverName))].filter((driver) =>
    all.some((volume) => volume.record.driverName === driver && storedOn(volume).length > 0),
  );
  const inUse = new Set(all.filter(isMounted).map(({ id }) => id));
  // After a power cut, a record is the only sign of where a volume was. It is stale if another node has the mount.
  const isHere = (volume: NodeVolume) => isMounted(volume) || volume.isNoted || !inUse.has(volume.id);
  const mounted = attachmentsOf(nodes, isMounted);
  return nodes.flatMap(({ node, volumes }) =>
    volumes
      .filter((volume) => drivers.includes(volume.record.driverName) && isHere(volume) && !isStored(volume, node))
      .map((volume): Move => {
        const name = volume.record.specVolID ?? volume.record.volumeHandle;
        const before = storedOn(volume);
        const from = before.filter((other) => !mounted.has(attachmentName(volume.id, other)));
        return { name, from, to: node, volume, isInBackup: before.length > 0 || stored.volumes.has(name) };
      }),
  );
}

export function describeMove({ name, from, to }: MovedVolume): string {
  const what = from.length === 0 ? 'has been attached' : `has moved from ${from.join(', ')}`;
  return escapeControlCharacters(`volume ${name} ${what} to ${to} since the backup`);
}
