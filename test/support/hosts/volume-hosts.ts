// The hosts of change/volumes/moves, whose pod db-0 has a local volume. Importing this file sets them up.
import { existsSync, statSync } from 'node:fs';
import { expect } from 'vitest';
import { LOCAL_VOLUMES_DIR } from '../../../src/node/paths.ts';
import { podsOf } from '../../life/applications/objects.ts';
import { mustRun, quorate } from '../cli.ts';
import { clusterFile, type Machine } from '../clusters.ts';
import { startUntil } from '../faults/interrupt.ts';
import { DEADLINE_MS, until } from '../wait.ts';
import { useSshHosts } from './ssh-hosts.ts';

export const CLUSTER = 'e2e-volumes';
export const FILE = clusterFile(CLUSTER);
export const WORKERS = ['w1', 'w2'];
export const CLAIM = 'data-db-0';
export const hosts = useSshHosts('volume-hosts', '10.93.45', { workers: 2, installedFor: CLUSTER });
export const { rack } = hosts;

export const attempt = (...args: readonly string[]) => quorate(['-f', FILE, ...args]);
export const must = (...args: readonly string[]) => mustRun(['-f', FILE, ...args]);
export const drain = (node: string) => ['node', 'drain', node, '--move-volumes', '--yes'];
export const sh = async (host: string, script: string) =>
  (await hosts.exec(host, ['sh', '-ec', script], { timeoutMs: DEADLINE_MS })).stdout.trim();

export async function kubectl(args: readonly string[], stdin?: string): Promise<string> {
  const argv = ['kubectl', '--kubeconfig', '/etc/kubernetes/admin.conf', ...args];
  return (await hosts.exec('cp1', argv, { stdin, timeoutMs: DEADLINE_MS })).stdout;
}

export const apply = (...items: readonly object[]) =>
  kubectl(['apply', '-f', '-'], JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
export const field = (object: string, path: string) => kubectl(['get', object, '-o', `jsonpath={${path}}`]);
export const volumeOf = (claim: string) => field(`pvc/${claim}`, '.spec.volumeName');
export const pathOf = async (claim: string) => `${LOCAL_VOLUMES_DIR}/${await volumeOf(claim)}_default_${claim}`;
export const seenFromHere = async (host: string, path: string) => `/proc/${(await rack.bootOf(host))?.pid}/root${path}`;

export function configure(without?: string): void {
  const ssh = { user: 'root', keyPath: hosts.keyPath };
  clusterFile(CLUSTER, { machines: ({ name }: Machine) => (name === without ? undefined : { ssh }) });
}

/** The database's node, and the other worker. Both are schedulable. */
export async function workers(): Promise<readonly [string, string]> {
  await must('node', 'uncordon', ...WORKERS);
  return (await field('pod/db-0', '.spec.nodeName')) === 'w1' ? ['w1', 'w2'] : ['w2', 'w1'];
}

/** The workers that have a directory at the path of the database's volume. */
export async function holders(): Promise<readonly string[]> {
  const path = await pathOf(CLAIM);
  const paths = await Promise.all(WORKERS.map((host) => seenFromHere(host, path)));
  return WORKERS.filter((_, at) => existsSync(paths[at] ?? '') && statSync(paths[at] ?? '').isDirectory());
}

export async function expectOn(node: string): Promise<void> {
  expect([await field('pod/db-0', '.spec.nodeName'), await holders()]).toEqual([node, [node]]);
  expect(await kubectl(['-n', 'kube-system', 'get', 'configmaps', '-o', 'name'])).not.toContain('volume-moves');
}

export async function expectNoLeftovers(): Promise<void> {
  expect(JSON.parse((await must('volume', 'list', '-o', 'json')).stdout).moving).toEqual([]);
}

/** Drains, and holds the operator still while `act` runs at the first event with this text. */
export async function meanwhile(
  node: string,
  text: string,
  act: (run: { kill(signal: 'SIGKILL'): unknown }) => Promise<unknown>,
) {
  const { run, isAtPlace } = await startUntil(['-f', FILE, ...drain(node)], { text });
  if (!isAtPlace) expect.fail(`never got to "${text}":\n${(await run).all.slice(-3000)}`);
  run.kill('SIGSTOP');
  await act(run).finally(() => run.kill('SIGCONT'));
  const { exitCode, all } = await run;
  return { exitCode, output: all };
}

export async function switchOn(host: string): Promise<void> {
  const booted = new Date().toISOString();
  await rack.switchOn(host);
  const heartbeat = () => field(`node/${host}`, '.status.conditions[?(@.type=="Ready")].lastHeartbeatTime');
  await until(`${host} has reported`, async () => (await heartbeat()) > booted, { everyMs: 1_000 });
  await until(
    `${host} has no taint`,
    async () => !/not-ready|unreachable/.test(await field(`node/${host}`, '.spec.taints')),
  );
}

/** A Deployment whose pod mounts the claims. */
export function mounting(name: string, claims: readonly string[], more: object = {}): object {
  const volumeMounts = claims.map((one) => ({ name: one, mountPath: `/${one}` }));
  const volumes = claims.map((one) => ({ name: one, persistentVolumeClaim: { claimName: one } }));
  const spec = podsOf(name, { image: 'registry.k8s.io/pause:3.10.2', volumeMounts }, { volumes, ...more });
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name }, spec };
}
