// kubectl of the cluster's version with a kubeconfig of its own, through the endpoint: what a person outside has.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { afterAll } from 'vitest';
import { artifactPath } from './artifacts.ts';
import { onCluster } from './cli.ts';

let kubeconfig: Promise<string> | undefined;

/**
 * Path of a private file with what `quorate kubeconfig` prints. Written on first use, so the cluster must exist by
 * then; removed after the test file.
 */
export function kubeconfigPath(): Promise<string> {
  kubeconfig ??= writeKubeconfig().catch((error: unknown) => {
    kubeconfig = undefined;
    throw error;
  });
  return kubeconfig;
}

async function writeKubeconfig(): Promise<string> {
  const text = await onCluster('kubeconfig');
  const path = join(await mkdtemp(join(tmpdir(), 'quorate-kubeconfig-')), 'kubeconfig');
  await writeFile(path, text, { mode: 0o600 });
  return path;
}

afterAll(async () => {
  const path = await kubeconfig?.catch(() => undefined);
  if (path !== undefined) await rm(dirname(path), { recursive: true, force: true });
});

export interface List<T> {
  readonly items: readonly T[];
}

/** Its standard output; fails with what it said. */
export async function kubectl(
  args: readonly string[],
  options: { input?: string; env?: Readonly<Record<string, string>> } = {},
): Promise<string> {
  const [program, env] = await programAndEnv();
  const { stdout } = await execa(program, args, { timeout: 120_000, ...options, env: { ...env, ...options.env } });
  return stdout;
}

/** `kubectl get … -o json`, parsed. */
export async function get<T>(...args: readonly string[]): Promise<T> {
  return JSON.parse(await kubectl(['get', ...args, '-o', 'json'])) as T;
}

export async function apply(...objects: readonly object[]): Promise<void> {
  await kubectl(['apply', '-f', '-'], { input: JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects }) });
}

/** Pod Security refuses host ports, for example. This is the command that the manual gives for such pods. */
export async function allowEveryPod(namespace: string): Promise<void> {
  await kubectl(['label', '--overwrite', 'namespace', namespace, 'pod-security.kubernetes.io/enforce=privileged']);
}

/** kubectl as a process that the test itself ends: logs -f, port-forward. */
export async function startKubectl(args: readonly string[]) {
  const [program, env] = await programAndEnv();
  return { child: execa(program, args, { env, reject: false, all: true }) };
}

async function programAndEnv(): Promise<[string, { KUBECONFIG: string }]> {
  return [await artifactPath('kubectl'), { KUBECONFIG: await kubeconfigPath() }];
}
