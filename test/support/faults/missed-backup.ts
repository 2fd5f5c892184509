import type { BackupState } from '../../../src/node/facts/facts.ts';
import { until } from '../wait.ts';

type Run = (command: string) => Promise<string>;

/** As if the machine had been off at the time of a backup: its timer fires at the next boot, before etcd runs. */
export async function missBackup(run: Run): Promise<void> {
  await run("touch -d '2 days ago' /var/lib/systemd/timers/stamp-quorate-backup.timer");
}

async function stateOf(run: Run): Promise<BackupState> {
  return JSON.parse(await run('cat /var/lib/quorate/backup/state.json 2>/dev/null || echo {}'));
}

/** Starts a backup that lasts until the machine loses power: it reads a pipe, and the mount ends with the boot. */
export async function holdBackup(run: Run): Promise<void> {
  await run('mkfifo /run/held && mount --bind /run/held /etc/quorate/backup/recipients');
  await run('systemctl start --no-block quorate-backup.service');
  await until('the backup runs', async () => (await stateOf(run)).outcome === 'running' || undefined);
}

/** The state of the first backup that has ended since then. */
export function untilBackupEnds(run: Run, sinceMs: number): Promise<BackupState> {
  return until('the missed backup has been tried', async () => {
    const last = await stateOf(run);
    return last.outcome !== 'running' && Date.parse(last.lastAttempt) >= sinceMs ? last : undefined;
  });
}
