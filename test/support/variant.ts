// The shared cluster's file with something changed, in a file of its own: what an owner does who edits cluster.yaml.
import { chmod, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll } from 'vitest';
import { type Document, parseDocument } from 'yaml';
import { CLUSTER_FILE } from './cli.ts';

const directories: string[] = [];
afterAll(() => Promise.all(directories.map((directory) => rm(directory, { recursive: true, force: true }))));

/** Writes the changed file and returns its path. It is removed after the test file. */
export async function variant(change: (document: Document) => void, of: string = CLUSTER_FILE): Promise<string> {
  const document = parseDocument(await readFile(of, 'utf8'));
  change(document);
  const directory = await mkdtemp(join(tmpdir(), 'quorate-variant-'));
  directories.push(directory);
  // The operator may not be root.
  await chmod(directory, 0o755);
  const path = join(directory, 'cluster.yaml');
  await writeFile(path, String(document));
  return path;
}

/** Adds machines behind the others. */
export function addMachines(document: Document, machines: readonly object[]): void {
  const list = document.getIn(['spec', 'machines']) as { add(value: unknown): void };
  for (const machine of machines) list.add(document.createNode(machine));
}
