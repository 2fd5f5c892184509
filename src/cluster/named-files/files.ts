// The files on this host that an entry of spec.addons names.

import { createHash } from 'node:crypto';
import { readdir, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { messageOf } from '../../core/errors.ts';
import { exists } from '../../core/files/file.ts';
import { FILE_LIMITS } from '../../core/files/limits.ts';
import { expandHome } from '../../core/files/paths.ts';
import { readUserFile } from '../../core/files/user-file.ts';
import { writeYaml } from '../../core/formats/yaml.ts';
import { type AddonEntry, namespaceOf, remoteChartOf } from '../../spec/settings/charts.ts';
import type { ClusterSpec } from '../../spec/types.ts';

export interface EntryFile {
  readonly path: string;
  readonly content: Buffer;
}

export interface EntryFiles {
  /** Of a chart on this host. */
  readonly chart: readonly EntryFile[];
  readonly values: readonly EntryFile[];
  readonly manifests: readonly EntryFile[];
  /** Of everything that decides what is installed. It is the same on every operator's host. */
  readonly digest: string;
}

export function entryPath({ file }: Pick<ClusterSpec, 'file'>, path: string): string {
  return resolve(file === undefined ? '.' : dirname(file), expandHome(path));
}

/** Omits how the chart is fetched and how long it may take: a change of these installs nothing. */
export function entryDigest(entry: AddonEntry): string {
  const { chart, values, valuesFiles, manifests, podSecurity, podNetwork } = entry;
  const settings = { values, valuesFiles, manifests, podSecurity, podNetwork: podNetwork || undefined };
  const all = { ...settings, chart: remoteChartOf(entry) ?? chart, namespace: namespaceOf(entry) };
  return createHash('sha256')
    .update(writeYaml(all, { sortKeys: true }))
    .digest('hex');
}

/** Throws an Error that names the file. */
export async function readEntryFiles(spec: Pick<ClusterSpec, 'file'>, entry: AddonEntry): Promise<EntryFiles> {
  if (entry.valuesOmitted) throw new Error('this copy of cluster.yaml omits its values');
  const hash = createHash('sha256').update(entryDigest(entry));
  const read = async (written: readonly string[], list: (path: string) => Promise<readonly string[]>) => {
    const files: EntryFile[] = [];
    for (const root of written.map((path) => entryPath(spec, path))) {
      for (const name of await list(root).catch(unreadable(root))) {
        const path = join(root, name);
        const content = await readUserFile(path, FILE_LIMITS.addon).catch(unreadable(path));
        hash.update(`${name}\0${content.length}\0`).update(content);
        files.push({ path, content });
      }
    }
    return files;
  };
  const chart = entry.chart === undefined || remoteChartOf(entry) ? [] : await read([entry.chart], chartFiles);
  const values = await read(entry.valuesFiles ?? [], async () => ['']);
  const manifests = await read(entry.manifests ?? [], manifestFiles);
  return { chart, values, manifests, digest: hash.digest('hex') };
}

function unreadable(path: string): (error: NodeJS.ErrnoException) => never {
  return (error) => {
    const why = error.code === 'ENOENT' ? 'there is no such file' : messageOf(error);
    throw new Error(`cannot read ${error.path ?? path}: ${why}`);
  };
}

/** As kubectl apply -f: without subdirectories. */
async function manifestFiles(path: string): Promise<readonly string[]> {
  if (!(await stat(path)).isDirectory()) return [''];
  const names = (await readdir(path)).filter((name) => /^[^.].*\.(ya?ml|json)$/.test(name)).sort();
  if (names.length === 0) throw new Error('it has no .yaml, .yml or .json file');
  if (names.some((name) => /^kustomization\.ya?ml$/.test(name)))
    throw new Error('it is a kustomization; list a file with the output of kubectl kustomize');
  return names;
}

async function chartFiles(path: string): Promise<readonly string[]> {
  if (!(await stat(path)).isDirectory()) return [''];
  if (!(await exists(join(path, 'Chart.yaml')))) throw new Error('it has no Chart.yaml');
  return filesBelow(path, '');
}

async function filesBelow(root: string, directory: string): Promise<readonly string[]> {
  const files: string[] = [];
  for (const name of (await readdir(join(root, directory))).filter((one) => one !== '.git').sort()) {
    const path = join(directory, name);
    const info = await stat(join(root, path));
    if (info.isDirectory()) files.push(...(await filesBelow(root, path)));
    else if (info.isFile()) files.push(path);
  }
  return files;
}
