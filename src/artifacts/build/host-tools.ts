// Programs of this host that images contain, with the libraries that they are linked with.
import { copyFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { exists } from '../../core/files/file.ts';
import { aptInstall } from '../../core/package-hints.ts';
import { runCommand } from '../../core/processes/command.ts';
import { makeStagingDir, mapDiskFullError } from '../cache.ts';
import { fileEntry, type TarEntry } from '../oci.ts';

/** Programs of this host that images may contain. */
const HOST_TOOLS: Readonly<Record<string, { readonly path: string; readonly debianPackage: string }>> = {
  nft: { path: '/usr/sbin/nft', debianPackage: 'nftables' },
  sh: { path: '/bin/sh', debianPackage: 'dash' },
};

/** The Debian packages of the programs that are not installed. */
export async function missingHostTools(names: readonly string[]): Promise<readonly string[]> {
  const missing: string[] = [];
  for (const name of names) {
    const { path, debianPackage } = toolNamed(name);
    if (!(await exists(path))) missing.push(debianPackage);
  }
  return missing;
}

/** A program with everything that it is linked with. Throws HOST_TOOL_MISSING. */
export async function hostToolEntries(ctx: Context, name: string): Promise<readonly TarEntry[]> {
  const { path, debianPackage } = toolNamed(name);
  if (!(await exists(path))) {
    throw new QuorateError('HOST_TOOL_MISSING', `${path} is needed for an image but is not installed on this host`, {
      hint: `on Debian: ${aptInstall([debianPackage])}`,
    });
  }
  const { stdout } = await runCommand(ctx, ['ldd', path], { env: { LC_ALL: 'C' } });
  // Copies, because an upgrade of this host can replace a library while the image's binaries are compiled.
  const staging = await makeStagingDir(`host-tool-${name}`);
  return await Promise.all(
    [path, ...linkedLibraries(stdout)].map(async (linked, index) => {
      const source = join(staging, String(index));
      await mapDiskFullError(source, () => copyFile(linked, source));
      return fileEntry(linked.slice(1), source, (await stat(source)).size, 0o755);
    }),
  );
}

/** Absolute paths in the output of ldd: libraries and the dynamic loader. */
export function linkedLibraries(lddOutput: string): readonly string[] {
  return lddOutput.split('\n').flatMap((line) => /^\s*(?:\S+ => )?(\/\S+) \(0x/.exec(line)?.[1] ?? []);
}

export function toolNamed(name: string): (typeof HOST_TOOLS)[string] {
  const tool = HOST_TOOLS[name];
  if (!tool) throw new Error(`unknown host tool: ${name}`);
  return tool;
}
