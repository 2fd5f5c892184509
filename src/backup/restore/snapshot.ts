// Gives the members a restore's snapshot. This host sends it only if none can decrypt the backup, and then only once.
import { basename } from 'node:path/posix';
import { SNAPSHOT_ENTRY } from '../../backup-archive/format.ts';
import {
  makeWorkDirectory,
  passSnapshot,
  RESTORE_DEADLINE_MS,
  SNAPSHOT_PATH,
  uploadSnapshot,
} from '../../change/recovery/rewind/member-data.ts';
import { once } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { renderScript, runScript } from '../../node/scripts/script.ts';
import type { RestoreSource } from './fence.ts';
import unpackSnapshot from './unpack-snapshot.sh';

const UNPACK_SCRIPT = renderScript(unpackSnapshot, { SNAPSHOT_PATH, SNAPSHOT_ENTRY });

type Source = Pick<RestoreSource, 'meta' | 'snapshotPath' | 'label'>;

/** For the steps of all members, which run together. Each call returns when that member has the snapshot. */
export function snapshotSupply(
  source: Source,
  members: readonly string[],
): (ctx: Context, fleet: Fleet, member: string) => Promise<void> {
  // A member deletes its snapshot when it has used it, so all get theirs first.
  const holders = once((ctx: Context, fleet: Fleet) => spread(ctx, fleet, source, members));
  return async (ctx, fleet, member) => {
    const hasIt = (await holders(ctx, fleet)).delete(member);
    if (!hasIt) await uploadSnapshot(ctx, fleet.machine(member), source.snapshotPath);
  };
}

/** Returns the members that have it. Another one's own upload reports what is wrong with it. Throws only ABORTED. */
async function spread(ctx: Context, fleet: Fleet, source: Source, names: readonly string[]): Promise<Set<string>> {
  const { meta, snapshotPath, label } = source;
  const members = names.map((name) => fleet.machine(name)).filter(({ isDistant }) => isDistant);
  if (members.length === 0) return new Set();
  const sha256 = meta.files[SNAPSHOT_ENTRY] ?? '';
  const where = async (machines: readonly Machine[], work: (machine: Machine) => Promise<unknown>) => {
    const outcomes = await Promise.allSettled(machines.map(work));
    throwIfAborted(ctx);
    return machines.filter((_machine, index) => outcomes[index]?.status === 'fulfilled');
  };
  const unpacked = await where(label === undefined ? [] : members, async (machine) => {
    const archive = `${fleet.spec.etcd.snapshots.directory}/${basename(label?.archive ?? '')}`;
    await makeWorkDirectory(ctx, machine);
    await runScript(ctx, machine, UNPACK_SCRIPT, [archive, sha256], { timeoutMs: RESTORE_DEADLINE_MS });
  });
  const upload = (machine: Machine) => uploadSnapshot(ctx, machine, snapshotPath);
  const holders = unpacked.length > 0 ? unpacked : await where(members.slice(0, 1), upload);
  const [machine] = holders;
  const others = members.filter((one) => !holders.includes(one));
  const reached = machine ? await passSnapshot(ctx, { machine, path: SNAPSHOT_PATH }, others, sha256) : [];
  return new Set([...holders, ...reached].map(({ name }) => name));
}
