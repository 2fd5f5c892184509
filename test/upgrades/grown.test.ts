// quorate 0.1.0 grows a cluster from one control plane to three. Its first member can then found a second cluster.
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { Cluster } from '../change/histories/cluster.ts';
import { expectMembersAgree, expectOneHistory, readOrigin } from '../change/histories/invariants.ts';
import { MISHAPS } from '../change/histories/mishaps.ts';
import { firstAdvice, followAdvice, say } from '../change/histories/operator.ts';
import { mustRun } from '../support/cli.ts';
import { AT_ALL_SERVERS, startWriter } from '../support/clients/creating-client.ts';
import { checkOutRelease } from '../support/release.ts';
import { until } from '../support/wait.ts';

const RELEASE = 'c5ed887188e116ab2c83318f97e7de48717ed59c';

/** The settings of `init` that it does not know. */
const LATER = ['applicationFailover', 'services', 'storage', 'gateway', 'versions'].map((name) => [name, undefined]);
const cluster = new Cluster(249, { ...Object.fromEntries(LATER), loadBalancer: { nodeLocal: undefined } });
let checkout = '';
let origin = '';

async function startCp1AloneWithoutDisk(): Promise<void> {
  await MISHAPS.partition.inject(cluster, ['cp1']);
  await MISHAPS['missing-disk'].inject(cluster, ['cp1']);
}

async function rebootCp1(): Promise<void> {
  await MISHAPS['missing-disk'].repair?.(cluster, 'cp1');
}

beforeAll(async () => {
  checkout = await checkOutRelease(RELEASE);
  const upAsReleased = () => mustRun(cluster.argv(['up']), { launcher: join(checkout, 'quorate') });
  await cluster.must('down');
  await upAsReleased();
  cluster.edit({ ...cluster.shape, planes: ['cp1', 'cp2', 'cp3'] });
  await upAsReleased();
  origin = await readOrigin(cluster, 'cp2');
});

afterAll(async () => {
  await cluster.must('down');
  for (const directory of [checkout, cluster.directory]) if (directory !== '') await rm(directory, { recursive: true });
});

it('splits without an up; status and diagnose say so, and up changes nothing', async () => {
  await startCp1AloneWithoutDisk();
  await expect(expectOneHistory(cluster, origin)).rejects.toThrow('split brain');
  await until('diagnose sees the split', async () => (await firstAdvice(cluster)).id === 'etcd-split');
  const { stdout } = await cluster.run('diagnose');
  say(stdout);
  expect(stdout).toContain('to repair it: quorate recover split --discard cp1\n');
  expect(await cluster.must('status')).toContain('etcd members disagree about who is in the cluster');
  for (const words of [['up'], ['etcd', 'member', 'replace', 'cp2'], ['backup', 'save']])
    expect((await cluster.run(...words)).stderr, words.join(' ')).toContain('code: ETCD_SPLIT');
  // Otherwise the second history stays below the mount point, and returns when the disk is missing again.
  await cluster.must('recover', 'split', '--discard', 'cp1');
  await rebootCp1();
  expect((await firstAdvice(cluster)).command).toBe('quorate up');
});

it('is safe after one up, and loses no acknowledged write', async () => {
  const writer = startWriter(await cluster.must('kubeconfig'), AT_ALL_SERVERS);
  onTestFinished(writer.pause);
  await cluster.must('up');
  await startCp1AloneWithoutDisk();
  await writer.awaitWrites(10);
  await expectOneHistory(cluster, origin);
  expect(await readOrigin(cluster, 'cp1')).toBe('');
  await rebootCp1();
  await followAdvice(cluster);
  await expectMembersAgree(cluster);
  expect((await writer.stop()).lost).toEqual([]);
});
