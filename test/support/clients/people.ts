// People with a kubeconfig of their own. Their access is revoked after the test file.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll } from 'vitest';
import { artifactPath } from '../artifacts.ts';
import { json, onCluster } from '../cli.ts';

export interface Person {
  readonly path: string;
  readonly access: { readonly id: string; readonly user: string; readonly expiresMs: number };
}

const directory = await mkdtemp(join(tmpdir(), 'quorate-access-'));

/** Call it after `useSharedCluster`, so that it runs while the cluster exists. */
export function revokeAfterwards(): void {
  afterAll(async () => {
    const left = (await json<{ access: Person['access'][] }>('kubeconfig', 'list')).access;
    if (left.length > 0) await onCluster('kubeconfig', 'revoke', ...left.map(({ id }) => id));
    await rm(directory, { recursive: true, force: true });
  });
}

let files = 0;
export async function give(user: string, ...options: string[]): Promise<Person> {
  files += 1;
  const path = join(directory, `${user}-${files}`);
  return await json<Person>('kubeconfig', '--for', user, `--merge=${path}`, ...options);
}

/** What kubectl says to a person: its output, or why not. */
export async function as({ path }: Person, ...args: string[]): Promise<string> {
  const env = { KUBECONFIG: path };
  const { all } = await execa(await artifactPath('kubectl'), args, { env, reject: false, all: true, timeout: 120_000 });
  return all;
}
