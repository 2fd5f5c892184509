// Finds the CSI volumes that are on another node than the older API says. Pure.
import { escapeControlCharacters } from '../../../core/terminal/escape.ts';
import { attachmentName } from '../../volumes/held.ts';
import type { NodeVolume, NodeVolumes } from './node-volumes.ts';
import type { OlderApi } from './older-api.ts';

export interface MovedVolume {
  /** Of its PersistentVolume, or else the driver's handle. */
  readonly name: string;
  /** The nodes that have it in the older state, and not any more. */
  readonly from: readonly string[];
  readonly to: string;
}

export interface Move extends MovedVolume {
  readonly volume: NodeVolume;
  /** False for a newer volume, which no pod of the older API can claim. */
  readonly isKnown: boolean;
}

export const isMounted = ({ mounts }: NodeVolume): boolean => mounts.length > 0;

/** `keptOn`: which pods keep running on a node. Kubernetes attaches their volumes there. */
export function findMoves<N extends NodeVolumes>(
  stored: OlderApi,
  nodes: readonly N[],
  keptOn: (node: N) => (uid: string) => boolean,
): readonly Move[] {
  const all = nodes.flatMap(({ volumes }) => volumes);
  const isStored = ({ id }: NodeVolume, node: string) => stored.attachments.has(attachmentName(id, node));
  const storedOn = (volume: NodeVolume) => [...stored.nodes.keys()].filter((node) => isStored(volume, node));
  // The volumes of drivers without attachment, such as NFS, would all look moved.
  const drivers = [...new Set(all.map(({ record }) => record.driverName))].filter((driver) =>
    all.some((volume) => volume.record.driverName === driver && storedOn(volume).length > 0),
  );
  const inUse = new Set(all.filter(isMounted).map(({ id }) => id));
  // After a power cut, a record is the only sign of where a volume was. It is stale if another node has the mount.
  const isHere = (volume: NodeVolume) => isMounted(volume) || volume.isNoted || !inUse.has(volume.id);
  const mounted = new Set(
    nodes.flatMap(({ node, volumes }) => volumes.filter(isMounted).map(({ id }) => attachmentName(id, node))),
  );
  return nodes.flatMap((host) => {
    const [{ node, volumes }, isKept] = [host, keptOn(host)];
    return volumes
      .filter((volume) => drivers.includes(volume.record.driverName) && isHere(volume) && !isStored(volume, node))
      .filter(({ pods }) => !pods.some(isKept))
      .map((volume): Move => {
        const name = volume.record.specVolID ?? volume.record.volumeHandle;
        const before = storedOn(volume);
        const from = before.filter((other) => !mounted.has(attachmentName(volume.id, other)));
        return { name, from, to: node, volume, isKnown: before.length > 0 || stored.volumes.has(name) };
      });
  });
}

export function describeMove({ name, from, to }: MovedVolume, source: string): string {
  const what = from.length === 0 ? 'has been attached' : `has moved from ${from.join(', ')}`;
  return escapeControlCharacters(`volume ${name} ${what} to ${to} since ${source}`);
}
