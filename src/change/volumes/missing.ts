// Volumes whose directory is not on their machine. A pod must not start on an empty one.
import type { ClaimedVolume } from '../../cluster/volumes/volumes.ts';
import type { Context } from '../../core/context.ts';
import type { Machine } from '../../machines/machine.ts';
import { runScript } from '../../node/scripts/script.ts';
import script from './check-volumes.sh';

/** With `block`, the kubelet cannot create them afterwards. Throws MACHINE_UNREACHABLE, COMMAND_FAILED. */
export async function missingVolumes<T extends Pick<ClaimedVolume, 'path' | 'isCreatedIfMissing'>>(
  ctx: Context,
  host: Machine,
  volumes: readonly T[],
  mode: 'check' | 'block',
): Promise<readonly T[]> {
  const known = volumes.filter(({ path }) => path !== undefined && /^\/[^\n]*\S$/.test(path));
  if (known.length === 0) return [];
  const lineOf = ({ path = '', isCreatedIfMissing }: T) => `${isCreatedIfMissing ? mode : 'check'} ${bare(path)}\n`;
  const stdin = known.map(lineOf).join('');
  const { stdout } = await runScript(ctx, host, script, [], { stdin });
  return known.filter(({ path = '' }) => stdout.split('\n').includes(bare(path)));
}

const bare = (path: string): string => path.replace(/(?<=.)\/+$/, '');
