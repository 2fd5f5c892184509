// No two pods write one volume when the API goes back in time. Each test needs the one before it.
// Of five PostgreSQL servers, four get new pods, and two of those swap their nodes. Then the API is taken back.
import { writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Databases } from '../support/applications/second-writer.ts';
import { mustRun, quorate } from '../support/cli.ts';
import { clusterFile } from '../support/clusters.ts';
import { useSshHosts } from '../support/hosts/ssh-hosts.ts';
import { until } from '../support/wait.ts';

const CLUSTER = 'e2e-rewind';
const FILE = clusterFile(CLUSTER);
const hosts = useSshHosts('rewind-hosts', '10.93.43', { controlPlanes: 3, workers: 2, installedFor: CLUSTER });
const must = (...args: readonly string[]) => mustRun(['-f', FILE, ...args]);

/** On cp3 until that is lost. */
let admin = 'cp3';
const databases = new Databases(hosts.rack, async (args, stdin) => {
  const argv = ['kubectl', '--kubeconfig', '/etc/kubernetes/admin.conf', ...args];
  return (await hosts.exec(admin, argv, { stdin, timeoutMs: 120_000 })).stdout;
});

/** Without a terminal, the command ends at its question. */
const planOf = async (...args: readonly string[]) => (await quorate(['-f', FILE, ...args])).stderr;

async function rewind(confirmed: string, ...args: readonly string[]): Promise<number> {
  const { exitCode, stdout } = await quorate(['-f', FILE, ...args, '--confirm', confirmed, '-o', 'json']);
  expect(stdout).toContain('stoppedPods');
  await databases.expectRewound(JSON.parse(stdout));
  return exitCode;
}

beforeAll(async () => {
  await writeFile(FILE, hosts.clusterYaml(CLUSTER));
  await must('up', '--yes');
  await databases.deploy();
});
afterAll(() => databases.stop());

it('restore stops the newer pods before the restored ones start, and leaves the others running', async () => {
  await databases.remember();
  await must('backup', 'save');
  await databases.recreate();
  databases.expectNamed(await planOf('restore', 'latest'));
  expect(await rewind(CLUSTER, 'restore', 'latest')).toBe(0);
});

it('so does a quorum recovery whose survivor has missed the new pods', async () => {
  await databases.remember();
  await hosts.rack.sync('cp1');
  await hosts.cutPower('cp1');
  await databases.recreate();
  await hosts.rack.cutPower('cp2', 'cp3');
  await hosts.switchOn('cp1');
  await until('etcd listens on cp1', async () => (await hosts.inside('cp1', 'ss', '-Hltn')).stdout.includes(':2380 '));
  admin = 'cp1';
  const recover = ['recover', 'quorum', '--survivor', 'cp1', '--lost', 'cp2,cp3'];
  // A member that has restarted without a quorum serves no reads.
  expect.soft(await planOf(...recover)).toContain('cannot be named yet, but they will be stopped');
  // 12: the lost machines were skipped.
  expect(await rewind(`${CLUSTER},cp2,cp3`, ...recover)).toBe(12);
});
