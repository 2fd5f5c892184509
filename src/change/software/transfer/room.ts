// Whether a machine's disks have room for a change. It is asked while the machine still serves.
import { parseDocument } from 'yaml';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { bytes } from '../../../core/terminal/format.ts';
import { shellJoin } from '../../../core/text.ts';
import type { Machine } from '../../../machines/machine.ts';
import type { MachineFacts } from '../../../node/facts/facts.ts';
import { flagOf } from '../../../node/facts/layout.ts';
import { diskThreshold } from '../../../node/kubelet/disk-thresholds.ts';
import { KUBELET_CONFIG_PATH } from '../../../node/kubelet/kubelet.ts';
import { readDisks } from './spool.ts';

export type Threshold = ReturnType<typeof diskThreshold>;

/** Of the machine's own kubelet. */
export async function evictionThreshold(ctx: Context, remote: Machine, { layout }: MachineFacts): Promise<Threshold> {
  const file = await remote.readFile(ctx, layout.node?.configFile ?? KUBELET_CONFIG_PATH);
  const document = parseDocument(new TextDecoder().decode(file));
  const flags = ['eviction-hard', 'eviction-soft'].flatMap((name) =>
    (flagOf(layout.components.kubelet, name)?.split(',') ?? []).map((one) => `${name} ${one}`.split('<')),
  );
  // The node may be broken because this file is.
  const settings = document.errors.length === 0 ? document.toJS() : undefined;
  return diskThreshold(settings ?? {}, 'fs.available', Object.fromEntries(flags));
}

export interface Need {
  readonly directory: string;
  readonly sizeBytes: number;
}

/** Throws DISK_FULL if the files do not fit, or if they would be what makes the kubelet evict pods. */
export async function requireRoom(
  ctx: Context,
  remote: Machine,
  facts: MachineFacts,
  needs: readonly Need[],
): Promise<void> {
  const { name } = remote;
  const directories = [facts.layout.node?.rootDir ?? '/var/lib/kubelet', ...needs.map(({ directory }) => directory)];
  const [ofImages, ofPods, ...disks] = await readDisks(ctx, remote, directories);
  const [percent, least] = facts.units['kubelet.service']?.active
    ? await evictionThreshold(ctx, remote, facts)
    : [0, 0];
  const placed = disks.map((disk, index) => ({ disk, sizeBytes: needs[index]?.sizeBytes ?? 0 }));
  // One file system can have several devices and mount points, but has one size.
  for (const [sizeBytes, group] of Map.groupBy(placed, ({ disk }) => disk.sizeBytes)) {
    const { freeBytes, mountPoint } = group
      .map(({ disk }) => disk)
      .reduce((a, b) => (b.freeBytes < a.freeBytes ? b : a));
    const neededBytes = group.reduce((sum, one) => sum + one.sizeBytes, 0);
    const isWatched = [ofImages, ofPods].some((disk) => disk?.sizeBytes === sizeBytes);
    const threshold = isWatched ? Math.max(least, (sizeBytes * percent) / 100) : 0;
    // A node that evicts already must stay changeable.
    const reservedBytes = freeBytes > threshold ? Math.ceil(threshold) : 0;
    if (freeBytes >= neededBytes + reservedBytes) continue;
    const evicts = reservedBytes > 0 ? `, and the kubelet evicts pods below ${bytes(reservedBytes)}` : '';
    const text = `${name} has no room for the change: it needs ${bytes(neededBytes)} in ${mountPoint}, ${bytes(freeBytes)} are free${evicts}`;
    const look = `quorate machine exec ${name} -- ${shellJoin(['du', '-xhd2', mountPoint])}`;
    throw new QuorateError('DISK_FULL', text, {
      hint: `free ${bytes(neededBytes + reservedBytes - freeBytes)}, then run the same command again; to see what takes the space: ${look}`,
      data: { machine: name, neededBytes, freeBytes, reservedBytes },
    });
  }
}
