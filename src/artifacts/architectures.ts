// The architectures of a cluster's machines. This host remembers them for commands that contact no machine.
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { writeAtomic } from '../core/files/atomic-file.ts';
import { readTextOrUndefined } from '../core/files/file.ts';
import { cacheDir } from '../core/files/paths.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { ARCHITECTURES, goArch } from './platform.ts';

type Machines = Readonly<Record<string, { readonly facts?: { readonly arch: string } }>>;

const pathOf = ({ name }: ClusterSpec): string => join(cacheDir(), 'architectures', name);

function supported(found: readonly (string | undefined)[]): readonly string[] {
  const known = ARCHITECTURES.filter((arch) => found.includes(arch));
  return known.length === 0 ? [goArch()] : known;
}

/** Of the machines that responded. Without any, this host's, which local machines get. */
export function architecturesOf(machines: Machines): readonly string[] {
  return supported(Object.values(machines).map(({ facts }) => facts?.arch));
}

/** This host's architecture until the machines have been observed. */
export async function knownArchitectures(spec: ClusterSpec): Promise<readonly string[]> {
  const text = spec.machineNetwork === undefined ? await readTextOrUndefined(pathOf(spec)) : undefined;
  return supported(text?.split('\n') ?? []);
}

export async function rememberArchitectures(spec: ClusterSpec, machines: Machines): Promise<void> {
  const seen = Object.values(machines).map(({ facts }) => facts?.arch);
  // An unreachable machine may be the only one of its kind.
  const kept = seen.includes(undefined) ? await readTextOrUndefined(pathOf(spec)) : undefined;
  const all = supported([...seen, ...(kept?.split('\n') ?? [])]);
  if (all.join() === (await knownArchitectures(spec)).join()) return;
  await mkdir(dirname(pathOf(spec)), { recursive: true });
  await writeAtomic(pathOf(spec), `${all.join('\n')}\n`, 0o644);
}
