// Debian 13's own Node.js on any Debian host. It has patches and shared libraries that upstream's builds lack.
import {
  access,
  chmod,
  constants,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  realpath,
  rm,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { writeAptSources } from '../../../src/machines/packages/debian.ts';

export interface DebianNode {
  /** As in process.version. */
  readonly version: string;
  /** Puts it first on the PATH. */
  readonly env: { readonly PATH: string };
  /** The arguments of each run so far. */
  runs(): Promise<readonly string[]>;
  remove(): Promise<void>;
}

const SUITE = 'trixie';
/** libnode reads some built-in modules from here. */
const MODULES = '/usr/share/nodejs';
/** With its six random characters, as long as MODULES. */
const PREFIX = '/var/tmp/qn';

/** What QUORATE_TEST_NODE names: `debian`, or a directory with `node`, such as `bin` of a release archive. */
export async function chosenNode(): Promise<Pick<DebianNode, 'env' | 'remove'> | undefined> {
  const chosen = process.env.QUORATE_TEST_NODE;
  if (!chosen) return undefined;
  if (chosen === 'debian') return unpackDebianNode();
  await access(join(chosen, 'node'), constants.X_OK);
  return { env: { PATH: `${resolve(chosen)}:${process.env.PATH}` }, remove: async () => {} };
}

/** Unpacks the current packages into a temporary directory. Nothing is installed or mounted. */
export async function unpackDebianNode(): Promise<DebianNode> {
  const directory = await mkdtemp(PREFIX);
  const remove = () => rm(directory, { recursive: true, force: true });
  try {
    await chmod(directory, 0o755);
    const [root, bin, log] = [join(directory, 'root'), join(directory, 'bin'), join(directory, 'runs')];
    const sources = await writeAptSources(SUITE, directory);
    await execa('mmdebstrap', ['--variant=extract', '--include=nodejs,patchelf', SUITE, root, ...sources]);
    const node = await relocate(root, directory);
    await mkdir(bin);
    await writeFile(join(bin, 'node'), `#!/bin/sh\nprintf '%s\\n' "$*" >> ${log}\nexec ${node} "$@"\n`, {
      mode: 0o755,
    });
    return {
      version: (await execa(join(bin, 'node'), ['--print', 'process.version'])).stdout,
      env: { PATH: `${bin}:${process.env.PATH}` },
      runs: async () => (await readFile(log, 'utf8')).split('\n'),
      remove,
    };
  } catch (error) {
    await remove();
    throw error;
  }
}

/** Changes only paths in the binaries. A mount namespace would hide the mounts of `quorate up` from later commands. */
async function relocate(root: string, directory: string): Promise<string> {
  const libraries = await find(join(root, 'usr/lib'), /-linux-gnu$/);
  const loader = await find(libraries, /^ld-linux/);
  const node = join(root, 'usr/bin/node');
  // Started through the loader, Node.js would take the loader for its execPath and could not fork.
  const changes = ['--set-interpreter', loader, '--force-rpath', '--set-rpath', libraries];
  await execa(loader, ['--library-path', libraries, join(root, 'usr/bin/patchelf'), ...changes, node]);
  const libnode = await find(libraries, /^libnode\.so/);
  await writeFile(libnode, (await readFile(libnode, 'latin1')).replaceAll(MODULES, directory), 'latin1');
  for (const name of await readdir(root + MODULES)) await symlink(join(root, MODULES, name), join(directory, name));
  return node;
}

async function find(directory: string, pattern: RegExp): Promise<string> {
  const name = (await readdir(directory)).find((entry) => pattern.test(entry));
  if (name === undefined) throw new Error(`${directory} has no ${pattern}`);
  return realpath(join(directory, name));
}
