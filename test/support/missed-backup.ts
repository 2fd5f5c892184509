import { until } from './wait.ts';

type Run = (command: string) => Promise<string>;

/** As if the machine had been off at the time of a backup: its timer fires at the next boot, before etcd runs. */
export async function missBackup(run: Run): Promise<void> {
  await run("touch -d '2 days ago' /var/lib/systemd/timers/stamp-quorate-backup.timer");
}

/** The state of the first backup that has ended since then. */
export function untilBackupEnds(run: Run, sinceMs: number): Promise<{ readonly outcome: string }> {
  return until('the missed backup has been tried', async () => {
    const last = JSON.parse(await run('cat /var/lib/quorate/backup/state.json 2>/dev/null || echo {}'));
    return last.outcome !== 'running' && Date.parse(last.lastAttempt) >= sinceMs ? last : undefined;
  });
}
