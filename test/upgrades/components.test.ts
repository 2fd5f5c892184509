// spec.versions takes runc, containerd and etcd to later patch releases while a client writes.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { binaryKey, cachePath, storeInCache } from '../../src/artifacts/cache.ts';
import type { PlanReport } from '../../src/change/engine/plan.ts';
import type { V1Node } from '../../src/cluster/kube/api-types.ts';
import { expectHealthy } from '../support/checks/health.ts';
import { CLUSTER_FILE, type CliResult, CONTROL_PLANES, mustOnMachine, mustRun, quorate } from '../support/cli.ts';
import { startWriting } from '../support/clients/writer.ts';
import { get, type List } from '../support/kubectl.ts';
import { buildForSuite } from '../support/suite-cluster.ts';

vi.hoisted(() => vi.stubEnv('QUORATE_TEST_CLUSTER', 'patches'));

const LATER = 'runc: v1.5.4, containerd: v2.4.3, etcd: v3.7.5';
const file = join(mkdtempSync(join(tmpdir(), 'patches-')), 'cluster.yaml');
const pin = (versions: string): void =>
  writeFileSync(file, readFileSync(CLUSTER_FILE, 'utf8').replace('runc: v1.5.2', versions));
const onAll = (command: string): Promise<string[]> =>
  Promise.all(CONTROL_PLANES.map((name) => mustOnMachine(name, command)));

async function run(...args: readonly string[]): Promise<CliResult> {
  const result = await quorate([...args, '-f', file]);
  process.stdout.write(`$ quorate ${args.join(' ')}\n${result.stderr}\n${result.stdout}\n`);
  return result;
}

/** Asks the files that the processes were started from. */
async function expectRunning(versions: string): Promise<void> {
  const said = await onAll(
    'for p in runc /proc/$(pgrep -ox containerd)/exe /proc/$(pgrep -ox etcd)/exe; do $p --version | sed -n 1p; done',
  );
  expect(said.map((text) => text.match(/\d+\.\d+\.\d+/g)?.join(' '))).toEqual(CONTROL_PLANES.map(() => versions));
}

beforeAll(async () => {
  pin(LATER);
  await mustRun(['artifacts', 'pull', '-f', file]);
  return buildForSuite('patches', CLUSTER_FILE);
});
afterAll(() => rmSync(dirname(file), { recursive: true }));

it('rolls a runc that starts no container back on the first machine, and touches no other', async () => {
  const key = binaryKey({ name: 'runc', version: 'v1.5.999' });
  const staged = `${cachePath(key)}.new`;
  mkdirSync(dirname(staged), { recursive: true });
  onTestFinished(() => rmSync(dirname(staged), { recursive: true }));
  writeFileSync(staged, '#!/bin/sh\n[ "$1" = --version ] && echo runc version 1.5.999\n', { mode: 0o755 });
  await storeInCache(key, staged, { source: 'build', tookMs: 0 });
  const [members, runtimes] = [await onAll('pgrep -x etcd'), await onAll('pgrep -ox containerd')];
  pin('runc: v1.5.999');
  const { exitCode, stderr } = await run('up', '--yes');
  expect(exitCode).not.toBe(0);
  expect(stderr).toMatch(/(cp\d) cannot start a container.*\1 was rolled back.*runc: v1\.5\.2/s);
  await expectRunning('1.5.2 2.4.2 3.7.4');
  expect(await onAll('pgrep -x etcd')).toEqual(members);
  expect((await onAll('pgrep -ox containerd')).filter((pid, index) => pid !== runtimes[index])).toHaveLength(1);
  expect((await onAll('ctr -n k8s.io containers ls -q')).join()).not.toContain('quorate');
  expect((await get<List<V1Node>>('nodes')).items.filter(({ spec }) => spec?.unschedulable)).toEqual([]);
  expect((await run('status')).stdout).toContain('runc is not at v1.5.999');
});

it('changes all three after a backup, and loses no write', async () => {
  pin(LATER);
  const writer = await startWriting('patches');
  const { exitCode, stdout, stderr } = await run('up', '--yes');
  const { series, acknowledged } = await writer.stop();
  process.stdout.write(`${acknowledged.length} acknowledged writes; ${JSON.stringify(series)}\n`);
  expect(exitCode).toBe(0);
  await expectRunning('1.5.4 2.4.3 3.7.5');
  await writer.expectNothingLost();
  expect(stdout + stderr).toContain('the backup from before etcd v3.7.5');
  await expectHealthy(file);
  expect((JSON.parse((await mustRun(['plan', '-f', file, '-o', 'json'])).stdout) as PlanReport).changes).toBe(0);
  expect((await run('upgrade')).stdout).toContain('v3.7.5 on cp1');
});

it('warns that the earlier file would undo the patches', async () => {
  expect((await quorate(['plan', '-f', CLUSTER_FILE])).stdout).toContain('this downgrades runc');
});

it('restores the backup from before the patch, and stays patched', async () => {
  expect((await run('restore', 'latest', '--confirm', 'patches')).exitCode).toBe(0);
  await expectRunning('1.5.4 2.4.3 3.7.5');
  expect((await run('backup', 'save')).exitCode).toBe(0);
  expect((await run('backup', 'list')).stdout).toContain('3.7.5');
});
