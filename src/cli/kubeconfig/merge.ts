// Adds a cluster to the user's own kubeconfig, and removes it.

import { mkdir, open, rm } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parse } from 'yaml';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { replaceUserFile } from '../../core/files/atomic-file.ts';
import { readUserFile, readUserText } from '../../core/files/user-file.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { contextName } from '../../pki/kubeconfig.ts';
import { KubeconfigDocument, SECTIONS } from './document.ts';
import type { Kubeconfig } from './of-cluster.ts';

const LOCK_ATTEMPTS = 50;
const LOCK_PAUSE_MS = 100;

/** Where kubectl looks: the first file of KUBECONFIG, else ~/.kube/config. */
export function defaultKubeconfigPath(env: NodeJS.ProcessEnv = process.env): string {
  const first = env.KUBECONFIG?.split(':').find((path) => path !== '');
  return first ?? join(env.HOME ?? homedir(), '.kube', 'config');
}

export interface MergedKubeconfig {
  readonly path: string;
  readonly context: string;
  /** A copy of the old file, if it was changed. */
  readonly previous?: string;
  /** Fields that users had added to the cluster's entries, and that now exist only in the copy. */
  readonly replaced?: readonly string[];
}

/** Adds or replaces the cluster, and makes it current. The file becomes private. Throws KUBE_FAILED. */
export async function mergeKubeconfig(path: string, text: string): Promise<MergedKubeconfig> {
  const own = parse(text) as Kubeconfig;
  const context = own['current-context'];
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  const replaced: string[] = [];
  const previous = await edit(path, (file) => {
    for (const section of SECTIONS) for (const entry of own[section]) replaced.push(...file.put(section, entry));
    file.currentContext = context;
    return true;
  });
  return {
    path,
    context,
    ...(previous === undefined ? {} : { previous }),
    ...(replaced.length === 0 ? {} : { replaced }),
  };
}

/** Removes the cluster with its users' contexts. Returns false when it was not in the file. */
export async function removeFromKubeconfig(path: string, clusterName: string): Promise<boolean> {
  const name = contextName(clusterName);
  // A file that does not mention the cluster is not parsed, so it need not be a valid kubeconfig.
  const bytes = await readUserFile(path).catch(() => Buffer.alloc(0));
  if (!bytes.includes(name)) return false;
  const isOurs = (entry: string) => entry === name || entry.endsWith(`@${name}`);
  let isChanged = false;
  await edit(path, (file) => {
    isChanged = SECTIONS.map((section) => file.remove(section, isOurs)).includes(true);
    if (isOurs(file.currentContext ?? '')) file.currentContext = '';
    return isChanged;
  });
  return isChanged;
}

/** Returns the path of a copy of the old file, if `change` returned true and the text differs. */
async function edit(path: string, change: (file: KubeconfigDocument) => boolean): Promise<string | undefined> {
  return withKubectlLock(path, async () => {
    const old = await readIfThere(path);
    const file = new KubeconfigDocument(old, path);
    if (!change(file)) return undefined;
    const text = file.toString();
    const previous = old === '' || old === text ? undefined : `${path}.before-quorate`;
    if (previous !== undefined) await replaceUserFile(previous, await readUserFile(path), 0o600);
    await replaceUserFile(path, text, 0o600);
    return previous;
  });
}

/** Empty when there is no file. An unreadable file must not be replaced. */
async function readIfThere(path: string): Promise<string> {
  try {
    return await readUserText(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return '';
    throw new QuorateError('KUBE_FAILED', `${path} cannot be read: ${messageOf(error)}`, {
      hint: 'fix it, or name another file; nothing was changed',
      cause: error,
    });
  }
}

/** The lock that kubectl, kind and others use. */
async function withKubectlLock<T>(path: string, work: () => Promise<T>): Promise<T> {
  const lock = `${path}.lock`;
  for (let attempt = 1; ; attempt++) {
    const code = await open(lock, 'wx').then(
      (file) => file.close(),
      (error: NodeJS.ErrnoException) => error.code,
    );
    // Without permission to write into the directory there can be no lock.
    if (code === 'EACCES' || code === 'EPERM' || code === 'EROFS') return work();
    if (code === undefined) break;
    if (attempt >= scaled(LOCK_ATTEMPTS)) {
      const hint = `try again; if no kubectl is running, remove ${lock}`;
      throw new QuorateError('KUBE_FAILED', `${path} is being changed: ${lock} exists`, { hint });
    }
    await delay(LOCK_PAUSE_MS);
  }
  try {
    return await work();
  } finally {
    await rm(lock, { force: true });
  }
}
