// quorate itself as files for another host, with the Node.js that runs it.
import { readdir } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import manifest from '../../../package.json' with { type: 'json' };
import { type BundleFile, QUORATE_PROGRAM } from '../../artifacts/bundle/format.ts';
import { purl, type SbomComponent } from '../../artifacts/bundle/sbom.ts';
import { hostFile } from '../../artifacts/bundle/write.ts';
import { atomicLibraryOf, type NodeRuntime, nodeRuntime } from '../../artifacts/node-runtime.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { exists, readTextOrUndefined } from '../../core/files/file.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import { VERSION } from '../version.ts';

/** The directories of the built program, and of the launcher, docs and schema. Every package has this layout. */
const HERE = {
  built: fileURLToPath(new URL('./', import.meta.url)),
  root: fileURLToPath(new URL('../../', import.meta.url)),
};

/** Files beside the built program: those that npm always packs, and those that package.json lists. */
const BESIDE = [
  'quorate',
  'package.json',
  'LICENSE',
  'README.md',
  ...manifest.files.filter((path) => path !== 'dist/package'),
];
/** The first path where the launcher looks for Node.js. */
export const NODE_PATH = 'bin/node';
/** The launcher uses it where the host has none. */
const ATOMIC_PATH = 'lib/libatomic.so.1';

export interface CliDistribution {
  readonly files: readonly BundleFile[];
  readonly components: readonly SbomComponent[];
  /** What is missing, and why. */
  readonly problem?: string;
}

/** `from`: for tests. Throws ABORTED, DISK_FULL. */
export async function cliDistribution(ctx: Context, from = HERE): Promise<CliDistribution> {
  const built = await filesBelow(from.built);
  if (!built.includes('quorate.js')) {
    return {
      files: [],
      components: [],
      problem: 'quorate runs from its source code, so the bundle does not include quorate',
    };
  }
  const beside = await Promise.all(BESIDE.map((pattern) => filesMatching(from.root, pattern)));
  const sources = [
    ...built.map((path) => [`dist/package/${path}`, join(from.built, path)] as const),
    ...beside.flat().map((path) => [path, join(from.root, path)] as const),
  ];
  const files = await Promise.all(sources.map(([path, source]) => hostFile(join(QUORATE_PROGRAM, path), source)));
  const own = await ownComponent(from.built, QUORATE_PROGRAM);
  try {
    const node = await nodeRuntime(ctx);
    const file = await hostFile(join(QUORATE_PROGRAM, NODE_PATH), node.path);
    const library = await atomicLibraryOf(ctx, node.path);
    const libraries = library === undefined ? [] : [await hostFile(join(QUORATE_PROGRAM, ATOMIC_PATH), library)];
    return {
      files: [...files, file, ...libraries],
      components: [own, nodeComponent(node, file), ...libraries.map(atomicComponent)],
    };
  } catch (error) {
    throwIfAborted(ctx);
    const problem = `the bundle does not include Node.js; install it on the offline host: ${messageOf(error)}`;
    return { files, components: [own], problem };
  }
}

/** quorate and its libraries. `built`: the directory of the built program. */
export async function ownComponent(built: string, path: string): Promise<SbomComponent> {
  const licences = (await readTextOrUndefined(join(built, 'THIRD-PARTY-LICENSES.txt'))) ?? '';
  const identity = { name: 'quorate', version: VERSION, purl: purl('generic', 'quorate', VERSION) };
  return { type: 'application', ...identity, licence: 'Apache-2.0', path, parts: librariesIn(licences) };
}

export function nodeComponent(
  { version, url }: Omit<NodeRuntime, 'path'>,
  { sha256, path }: BundleFile,
): SbomComponent {
  const identity = { name: 'node', version, purl: purl('generic', 'node', version) };
  return { type: 'platform', ...identity, licence: 'MIT', sha256, path, url };
}

function atomicComponent({ sha256, path }: BundleFile): SbomComponent {
  const identity = { name: 'libatomic', version: '1', purl: purl('generic', 'libatomic', '1') };
  return { type: 'library', ...identity, licence: 'GPL-3.0-or-later WITH GCC-exception-3.1', sha256, path };
}

/** `pattern`: a file or a directory below `root`. A `*` stands for a part of one name. */
async function filesMatching(root: string, pattern: string): Promise<readonly string[]> {
  const top = pattern.replace(/\/[^/]*\*.*/, '');
  const below = await filesBelow(join(root, top));
  const found = below.length === 0 && (await exists(join(root, top))) ? [top] : below.map((path) => join(top, path));
  const matcher = new RegExp(`^${pattern.replaceAll('.', '\\.').replaceAll('*', '[^/]*')}(/|$)`);
  return found.filter((path) => matcher.test(path));
}

/** Relative paths, sorted. Without hidden files, such as the stamp of a build. */
async function filesBelow(directory: string): Promise<readonly string[]> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true }).catch(() => []);
  return entries
    .filter((entry) => entry.isFile() && !entry.name.startsWith('.'))
    .map((entry) => relative(directory, join(entry.parentPath, entry.name)))
    .sort();
}

/** The npm packages bundled into the program, read from their licence headings (scripts/licences.mjs). */
function librariesIn(text: string): readonly SbomComponent[] {
  return [...text.matchAll(/^(\S+) (\S+) \((.+)\)\n=+$/gm)].map(([, name = '', version = '', licence = '']) => ({
    type: 'library',
    name,
    version,
    licence,
    purl: purl('npm', name, version),
  }));
}
