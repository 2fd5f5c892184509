// Deletes snapshots of etcd that are not encrypted, once an encrypted backup is newer.
import { firstIntactArchive, listArchives, ownArchives } from '../../backup-archive/store.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { count } from '../../core/terminal/format.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { PLAIN_SNAPSHOTS } from '../../node/paths.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Step } from '../plan/step.ts';

const PLAIN = new RegExp(`^(${PLAIN_SNAPSHOTS.replaceAll('.', '\\.').replaceAll('*', '[^/]*').replaceAll(' ', '|')})$`);

export function plainSnapshotSteps(spec: ClusterSpec, observed: Observation): Step[] {
  const backups = Object.values(observed.machines).flatMap(({ facts }) => facts?.backup?.lastSuccess ?? []);
  const newestMs = Math.max(0, ...backups.map(Date.parse));
  return spec.machines.flatMap(({ name }): Step[] => {
    const files = Object.entries(observed.machines[name]?.facts?.files ?? {});
    const old = files.filter(([path, { mtimeMs }]) => PLAIN.test(path) && mtimeMs < newestMs);
    if (old.length === 0) return [];
    const paths = old.map(([path]) => path);
    const writtenMs = Math.max(...old.map(([, { mtimeMs }]) => mtimeMs));
    return [
      {
        id: `${name}/plain-snapshots`,
        lane: name,
        machine: name,
        title: `delete ${count(paths.length, 'unencrypted etcd snapshot')}`,
        why: 'an encrypted backup is newer',
        isImplied: 'follow-up',
        details: paths,
        run: async (ctx, { fleet }) => {
          if (await hasBackupAfter(ctx, fleet, writtenMs)) {
            await fleet.machine(name).exec(ctx, ['rm', '-f', '--', ...paths]);
            return;
          }
          const text = `${name} keeps its unencrypted snapshots: no newer backup is intact; run: quorate backup save`;
          ctx.emit('warning', { text, isLeftUndone: true });
        },
      },
    ];
  });
}

/** The plan knows only that a backup was made. It may have been deleted or damaged since. */
async function hasBackupAfter(ctx: Context, fleet: Fleet, timeMs: number): Promise<boolean> {
  const archives = ownArchives(await listArchives(ctx, fleet));
  const newer = archives.filter(({ label }) => Date.parse(label.takenAt) > timeMs);
  return (await firstIntactArchive(ctx, fleet, newer)) !== undefined;
}
