// The commands of move-volume.sh. All throw what Machine.exec throws.
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { Machine } from '../../../machines/machine.ts';
import { runScript } from '../../../node/scripts/script.ts';
import script from './move-volume.sh';

/** Counting, syncing and deleting take as long as the volume is large. */
export const SLOW = { timeoutMs: 3_600_000 } as const;

/** A volume on one machine. */
export interface Site {
  readonly host: Machine;
  readonly name: string;
  readonly path: string;
}

export interface Usage {
  readonly bytes: number;
  readonly inodes: number;
}

export interface Room {
  /** No inodes: the file system has no limit. */
  readonly total: Usage;
  readonly free: Usage;
  /** What an unfinished copy of the volume has taken. */
  readonly copied: Usage;
  /** The kubelet evicts pods when this disk runs short. */
  readonly isKubelets: boolean;
}

type Action = 'measure' | 'room' | 'hide' | 'users' | 'unhide' | 'place' | 'mark' | 'keep' | 'discard';

export async function onSite(ctx: Context, site: Site, action: Action, ...more: readonly string[]): Promise<string> {
  const args = [action, site.name, site.path, ...more];
  const { exitCode, stdout, stderr } = await runScript(ctx, site.host, script, args, { ...SLOW, allowFailure: true });
  if (exitCode === 0) return stdout.trim();
  throw new QuorateError('VOLUME_NOT_MOVED', `on ${site.host.name}, ${stderr.trim() || `${action} has failed`}`);
}

const numbers = (line = ''): readonly number[] => (line.match(/\S+/g) ?? []).map((word) => Number(word) || 0);

export async function measure(ctx: Context, site: Site): Promise<Usage> {
  const [kib, inodes] = numbers(await onSite(ctx, site, 'measure'));
  if (kib !== undefined && inodes !== undefined) return { bytes: 1024 * kib, inodes };
  throw new QuorateError('VOLUME_NOT_MOVED', `on ${site.host.name}, du cannot read ${site.path}`);
}

export async function readRoom(ctx: Context, site: Site): Promise<Room> {
  const [disk, kubelets, earlier] = (await onSite(ctx, site, 'room')).split('\n');
  const [size = 0, available = 0, inodes = 0, freeInodes = 0] = numbers(disk);
  const [copiedKib = 0, copiedInodes = 0] = numbers(earlier);
  return {
    total: { bytes: 1024 * size, inodes },
    free: { bytes: 1024 * available, inodes: freeInodes },
    copied: { bytes: 1024 * copiedKib, inodes: copiedInodes },
    isKubelets: numbers(kubelets).includes(size),
  };
}
