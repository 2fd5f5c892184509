// Backups that control planes make by themselves. The unit tests run their script: retention, a full disk, a backup
// that is killed.
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { SaveReport } from '../../src/backup/save-backup.ts';
import type { ArchiveList } from '../../src/backup-archive/store.ts';
import { expectHealthy, useSharedCluster } from '../support/checks/health.ts';
import { CLUSTER_FILE, CONTROL_PLANES, json, mustOnMachine, mustRun, start } from '../support/cli.ts';
import { holdBackup, untilBackupEnds } from '../support/faults/missed-backup.ts';
import { until } from '../support/wait.ts';

useSharedCluster();

const DIRECTORY = '/var/lib/quorate/backups';

describe('a backup', () => {
  it('is made by the unit of every control plane, each at its own time, and shown in the status', async () => {
    for (const name of CONTROL_PLANES) await mustOnMachine(name, 'systemctl start quorate-backup.service');
    const { backups } = await json<{
      backups: { lastSuccess?: { machine: string; archive: string }; failures: readonly object[] };
    }>('status');
    expect(backups.failures).toEqual([]);
    expect(backups.lastSuccess).toMatchObject({ machine: 'cp3', archive: (await archivesOn('cp3')).at(-1) });
    const timers = await Promise.all(
      CONTROL_PLANES.map((name) => mustOnMachine(name, 'systemctl show -P TimersCalendar quorate-backup.timer')),
    );
    const times = timers.map((text) => /OnCalendar=([^;]+)/.exec(text)?.[1]?.trim());
    expect(times).not.toContain(undefined);
    expect(new Set(times).size).toBe(CONTROL_PLANES.length);
    const metrics = await mustOnMachine('cp1', 'cat /var/lib/prometheus/node-exporter/quorate_backup.prom');
    expect(metrics).toContain('quorate_backup_last_attempt_success 1');
  });

  it('is what its label says, and shows no private key', async () => {
    const path = `${DIRECTORY}/${(await archivesOn('cp1')).at(-1)}`;
    const label = JSON.parse(await mustOnMachine('cp1', `cat ${path.replace('.tar.age', '.json')}`)) as {
      sha256: string;
      keys: number;
      objects: Record<string, number>;
    };
    expect(await mustOnMachine('cp1', `sha256sum < ${path}`)).toContain(label.sha256);
    expect(label.objects.minions).toBe(5);
    expect(label.keys).toBeGreaterThan(200);
    expect(await mustOnMachine('cp1', `head -c 21 ${path}; grep -c PRIVATE ${path} || true`)).toBe(
      'age-encryption.org/v10',
    );
  });
});

describe('while the control plane that has saved a backup is off', () => {
  let saved: SaveReport;
  beforeAll(async () => {
    saved = await json<SaveReport>('backup', 'save', '--machine', 'cp1');
    await mustRun(['machine', 'kill', 'cp1', '--yes', '-f', CLUSTER_FILE]);
  });
  afterAll(() => mustRun(['machine', 'start', 'cp1', '-f', CLUSTER_FILE]).then(() => {}));

  it('status shows the backup and its copy, and names the machine that it could not read', async () => {
    expect(saved.places).toEqual(['cp1', 'cp2']);
    const { stdout } = await mustRun(['status', '-f', CLUSTER_FILE]);
    expect(stdout).toMatch(new RegExp(`by cp1: ${saved.archive} .*, with a copy on cp2\\n +cp1 cannot be read`));
  });

  it('the backup is listed once, and can restore the cluster', async () => {
    const { archives, problems } = await json<ArchiveList>('backup', 'list');
    expect(archives.filter(({ label }) => label.archive === saved.archive)).toMatchObject([{ places: ['cp2'] }]);
    expect(problems).toMatchObject([{ place: 'cp1' }]);
    const { stdout } = await mustRun(['backup', 'rehearse', 'latest', '-f', CLUSTER_FILE]);
    expect(stdout).toContain(`${archives[0]?.name} can restore the cluster`);
    expect(archives[0]?.label.archive).toBe(saved.archive);
  });

  it('health --wait shows the cause while it waits, and the command that ends the wait', async () => {
    const waiting = start(['health', '--wait', '30m', '-f', CLUSTER_FILE]);
    let progress = '';
    waiting.stderr.on('data', (chunk) => {
      progress += chunk;
    });
    onTestFinished(() => void waiting.kill());
    await until('the wait shows a cause', async () => progress.includes('the wait goes on') || undefined);
    expect(progress).toMatch(/quorate diagnose found: .*cp1.*: quorate machine start cp1\n/s);
    await mustRun(['machine', 'start', 'cp1', '-f', CLUSTER_FILE]);
    const { exitCode, stdout } = await waiting;
    expect(exitCode).toBe(0);
    expect(stdout).not.toContain('quorate diagnose found');
  });
});

describe('a backup that a power cut interrupts', () => {
  const onMachine = (command: string) => mustOnMachine('cp2', command);

  it('is made again, and the cluster becomes healthy without a command', async () => {
    const before = await archivesOn('cp2');
    await holdBackup(onMachine);
    await mustRun(['machine', 'kill', 'cp2', '--yes', '-f', CLUSTER_FILE]);
    await mustRun(['machine', 'start', 'cp2', '-f', CLUSTER_FILE]);
    await expectHealthy();
    const state = await untilBackupEnds(onMachine, 0);
    const made = (await archivesOn('cp2')).filter((name) => !before.includes(name));
    expect(state).toMatchObject({ outcome: 'ok', isRetry: true, archive: made[0] });
    await mustRun(['backup', 'rehearse', made[0] ?? '', '-f', CLUSTER_FILE]);
  });
});

/** Names of the machine's own backups, the oldest first. */
async function archivesOn(machine: string): Promise<string[]> {
  return (await mustOnMachine(machine, `[ ! -d ${DIRECTORY} ] || ls ${DIRECTORY}`))
    .split('\n')
    .filter((name) => name.endsWith(`-${machine}.tar.age`));
}
