// Asks the rule of retention, which control planes run too, about backups that this host has listed.
import type { Context } from '../core/context.ts';
import { runCommand } from '../core/processes/command.ts';
import { libraryCall, scriptArgv } from '../node/scripts/script.ts';
import type { OwnedArchive } from './store.ts';

/** A backup is removed if either limit is exceeded. */
export interface RetentionLimits {
  /** Backups from before this time are removed, milliseconds since the Unix epoch. */
  readonly cutoffMs?: number;
  /** How many of the newest backups to keep. */
  readonly keep?: number;
}

/** The backups of that cluster which may go, in the order of `archives`. */
export async function removableArchives(
  ctx: Context,
  archives: readonly OwnedArchive[],
  clusterId: string,
  { cutoffMs = 0, keep = archives.length }: RetentionLimits,
  isGood: (archive: OwnedArchive) => boolean = () => true,
): Promise<readonly OwnedArchive[]> {
  const seconds = (ms: number) => Math.max(0, Math.floor(ms / 1000));
  const lines = archives.map(
    (one) => `${seconds(Date.parse(one.label.takenAt))} ${one.clusterId} ${isGood(one) ? 'good' : 'bad'} ${one.name}\n`,
  );
  const argv = scriptArgv(libraryCall('retention-rule', 'removable'), [clusterId, `${seconds(cutoffMs)}`, `${keep}`]);
  const { stdout } = await runCommand(ctx, argv, { stdin: lines.join('') });
  const names = new Set(stdout.split('\n').map((line) => line.split(' ')[1]));
  return archives.filter(({ name }) => names.has(name));
}
