// The host crashes and starts again: every machine is dead, what the kernel held is gone, and process ids belong to
// other programs.
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, it } from 'vitest';
import { expectHealthy, useSharedCluster } from '../support/checks/health.ts';
import { CLUSTER, json, mustOnMachine, onCluster } from '../support/cli.ts';
import { missBackup, untilBackupEnds } from '../support/faults/missed-backup.ts';
import { get, kubectl } from '../support/kubectl.ts';
import { until } from '../support/wait.ts';

const STATE = process.env.QUORATE_STATE_DIR ?? '/var/lib/quorate';
const MACHINES = join(STATE, 'clusters', CLUSTER, 'machines');

useSharedCluster();

it('after a crash of the host, machine start brings the cluster back with its data, and nothing is left to change', async () => {
  await kubectl(['delete', 'configmap', 'cold-start', '--ignore-not-found']);
  await kubectl(['create', 'configmap', 'cold-start', '--from-literal=written=before']);
  const onFirst = (command: string) => mustOnMachine('cp1', command);
  await missBackup(onFirst);
  await crashHost();
  const { machines } = await json<{ machines: { state: string }[] }>('machine', 'list');
  expect(machines.map(({ state }) => state)).toEqual(Array(5).fill('stopped'));
  const start = Date.now();
  await onCluster('machine', 'start');
  await expectHealthy();
  process.stdout.write(`five machines switched on to healthy: ${Date.now() - start} ms\n`);
  expect(await untilBackupEnds(onFirst, start)).toMatchObject({ outcome: 'ok' });
  expect(await get('configmap', 'cold-start')).toMatchObject({ data: { written: 'before' } });
  await kubectl(['delete', 'configmap', 'cold-start']);
  expect(await onCluster('up', '--yes')).toContain('nothing to do');
});

/** No process is asked to end, and nothing that was in memory is left. */
async function crashHost(): Promise<void> {
  const files = (await readdir(MACHINES)).map((name) => join(MACHINES, name, 'supervisor'));
  const supervisors = await Promise.all(
    files.map(async (file) => Number((await readFile(file, 'utf8')).split(' ')[0])),
  );
  for (const pid of supervisors) process.kill(pid, 'SIGKILL');
  await until('the machines are dead', async () => (supervisors.some(isAlive) ? undefined : true));
  await execa('ip', ['link', 'delete', `q-${CLUSTER}`]);
  await execa('nft', ['delete', 'table', 'ip', `quorate-q-${CLUSTER}`]);
  // The record names a process of another boot, whose id is now that of this test.
  for (const file of files) await writeFile(file, `${process.pid} 1 00000000-0000-0000-0000-000000000000\n`);
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}
