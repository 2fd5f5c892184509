// A directory in which a step follows a guide, with the admin's kubeconfig.
import { appendFile, copyFile, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { type Reader, readerIn } from '../support/guide.ts';
import { kubeconfigPath } from '../support/kubectl.ts';

export interface GuideReader extends Reader {
  /** Removed after the step. */
  readonly directory: string;
}

export async function openReader(replacements: Readonly<Record<string, string>>): Promise<GuideReader> {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-guide-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const reader = await readerIn(directory, replacements);
  await copyFile(await kubeconfigPath(), join(directory, 'kubeconfig'));
  await appendFile(join(directory, '.curlrc'), 'retry-max-time = 60\n');
  return { ...reader, directory };
}
