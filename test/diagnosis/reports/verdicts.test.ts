// Verdicts on a real cluster: nothing is unchecked on a healthy one, and what is taken away is noticed.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { SecurityReport } from '../../../src/security/check.ts';
import { useSharedCluster } from '../../support/checks/health.ts';
import { ADDRESSES, CLUSTER_FILE, mustOnMachine, mustRun, quorate } from '../../support/cli.ts';

useSharedCluster();

const run = (...args: readonly string[]) => quorate([...args, '-f', CLUSTER_FILE]);

async function security(...args: readonly string[]) {
  const { exitCode, stdout } = await run('security', 'check', ...args, '-o', 'json');
  const { controls, inForce } = JSON.parse(stdout) as SecurityReport;
  const open = [...controls, ...inForce].filter(({ state }) => state === 'failed' || state === 'unknown');
  return { exitCode, open };
}

it('security check and certs check can read everything', async () => {
  expect(await security()).toEqual({ exitCode: 0, open: [] });
  expect(JSON.parse((await run('certs', 'check', '-o', 'json')).stdout)).toMatchObject({ good: true, unchecked: [] });
});

it.each(['delete', 'flush'])('security check notices nft %s table, and its fix loads the firewall', async (verb) => {
  onTestFinished(async () => void (await mustOnMachine('w1', 'systemctl restart quorate-network')));
  await mustOnMachine('w1', `nft ${verb} table inet quorate`);
  const { exitCode, open } = await security('w1');
  expect({ exitCode, open }).toMatchObject({ exitCode: 7, open: [{ id: 'firewall-loaded' }] });
  const [, ...fix] = open[0]?.fixes[0]?.split(' ') ?? [];
  await mustRun(['-f', CLUSTER_FILE, ...fix]);
  expect(await security('w1')).toEqual({ exitCode: 0, open: [] });
});

it('security check does not pass a file that is gone', async () => {
  const path = '/etc/kubernetes/kubelet.conf';
  await mustOnMachine('w1', `mv ${path} /root/kubelet.conf`);
  onTestFinished(async () => void (await mustOnMachine('w1', `mv /root/kubelet.conf ${path}`)));
  expect(await security('w1')).toMatchObject({ exitCode: 12, open: [{ cis: '4.1.5' }, { cis: '4.1.6' }] });
});

it('import terraform refuses a plan that replaces all control planes at their addresses', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-plan-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const machines = (['cp1', 'cp2', 'cp3'] as const).map((name) => ({ name, address: ADDRESSES[name] }));
  const plan = {
    output_changes: { quorate: { before: { machines }, after: { machines }, after_unknown: false } },
    resource_changes: machines.map((before, index) => ({
      address: `acme_vm.node[${index}]`,
      change: { actions: ['delete', 'create'], before },
    })),
  };
  await writeFile(join(directory, 'plan.json'), JSON.stringify(plan));
  const { exitCode, stderr } = await run('import', 'terraform', join(directory, 'plan.json'), '--yes');
  expect([exitCode, stderr]).toEqual([3, expect.stringContaining('replace acme_vm.node[2], of cp3')]);
  expect(stderr).not.toContain('could not be queried');
});

it('machine exec takes options between the machine and --', async () => {
  expect((await mustRun(['machine', 'exec', 'cp1', '-f', CLUSTER_FILE, '--', 'echo', '-f'])).stdout.trim()).toBe('-f');
});
