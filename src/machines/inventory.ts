// Compares what is installed on a machine with the same versions in this host's cache.
import { basename } from 'node:path';
import { binaryKey, lookUpCache, type Origin } from '../artifacts/cache.ts';
import { type ArtifactRequirements, allArtifacts, withFips } from '../artifacts/catalog.ts';
import { lookUpArtifact } from '../artifacts/list.ts';
import { archiveDigest } from '../artifacts/oci.ts';
import { forArch } from '../artifacts/platform.ts';
import type { Context } from '../core/context.ts';
import { parseJson } from '../core/text.ts';
import { runScript } from '../node/scripts/script.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { readArch } from './commands.ts';
import inventoryScript from './inventory.sh';
import type { Machine } from './machine.ts';
import { allPackages } from './packages/packages.ts';

/** dpkg reads every file of the packages. */
const DEADLINE_MS = 5 * 60_000;

export interface InstalledComponent {
  readonly kind: 'binary' | 'image' | 'package';
  readonly name: string;
  readonly version: string;
  /** sha256:… of a program's file or of an image. Packages have a checksum for each of their files. */
  readonly digest?: string;
  /** Digest of this version in this host's cache; absent if it is not cached. */
  readonly expected?: string;
  /** How this host obtained the file with this digest; absent if no cached file matches. */
  readonly source?: Origin | 'apt';
  /**
   * ok: as expected, or as installed. changed: modified since installation. other: unmodified, but different from this
   * host's copy. missing: the file is gone. foreign: not installed by quorate, such as workload images.
   */
  readonly state: 'ok' | 'changed' | 'other' | 'missing' | 'foreign';
}

/** This host's cached artifacts, by binary path or image reference. */
export type CachedDigests = ReadonlyMap<string, CachedFile>;

interface CachedFile {
  readonly digest: string;
  readonly source: Origin;
}

/** Throws the errors of Machine.exec. */
export async function readInventory(
  ctx: Context,
  machine: Machine,
  needs: ArtifactRequirements & Pick<ClusterSpec, 'hostPackages'>,
): Promise<readonly InstalledComponent[]> {
  const options = { timeoutMs: DEADLINE_MS };
  const { stdout } = await runScript(ctx, machine, inventoryScript, allPackages(needs.hostPackages), options);
  return evaluateInventory(stdout, await readCached(stdout, needs, await readArch(ctx, machine)));
}

async function readCached(output: string, needs: ArtifactRequirements, arch: string): Promise<CachedDigests> {
  const artifacts = forArch(withFips(allArtifacts(needs.kubernetesVersion, needs.versions), needs.fips), arch);
  const { fips, platform } = artifacts[0] ?? {};
  const programs = Object.entries(stampIn(output)).map(async ([path, { version }]): Promise<[string, CachedFile][]> => {
    const found = await lookUpCache(binaryKey({ name: basename(path), version, fips, platform }));
    return found.state === 'cached'
      ? [[path, { digest: `sha256:${found.entry.sha256}`, source: found.entry.source }]]
      : [];
  });
  const images = artifacts.map(async (artifact): Promise<[string, CachedFile][]> => {
    const found = artifact.kind === 'image' ? await lookUpArtifact(artifact) : undefined;
    if (artifact.kind !== 'image' || found?.state !== 'cached') return [];
    return [
      [artifact.reference, { digest: (await archiveDigest(found.entry.path)) ?? '', source: found.entry.source }],
    ];
  });
  return new Map((await Promise.all([...programs, ...images])).flat());
}

/** `output`: the output of inventory.sh. */
export function evaluateInventory(output: string, cached: CachedDigests): readonly InstalledComponent[] {
  const sourceOf = (key: string, digest?: string) =>
    cached.get(key)?.digest === digest ? cached.get(key)?.source : undefined;
  const programs = new Map(rowsOf(output, 'program').map(([sum = '', path = '']) => [path, `sha256:${sum}`]));
  const binaries = Object.entries(stampIn(output)).map(([path, { version, sha256 }]): InstalledComponent => {
    const digest = programs.get(path);
    const wanted = cached.get(path)?.digest;
    const asInstalled = digest === `sha256:${sha256}`;
    const state =
      digest === undefined ? 'missing' : !asInstalled ? 'changed' : differs(digest, wanted) ? 'other' : 'ok';
    return {
      kind: 'binary',
      name: basename(path),
      version,
      digest,
      expected: wanted,
      source: sourceOf(path, digest),
      state,
    };
  });
  const images = rowsOf(output, 'image')
    // containerd lists additional names for the same images.
    .filter(([reference = '', , digest = '']) => digest.startsWith('sha256:') && !/^sha256:|@/.test(reference))
    .map(([reference = '', , digest = '']): InstalledComponent => {
      const wanted = cached.get(reference)?.digest;
      const state = wanted === undefined ? 'foreign' : differs(digest, wanted) ? 'other' : 'ok';
      const at = reference.lastIndexOf(':');
      return {
        kind: 'image',
        name: reference.slice(0, at),
        version: reference.slice(at + 1),
        digest,
        expected: wanted,
        source: sourceOf(reference, digest),
        state,
      };
    });
  // Configuration files are expected to change.
  const changed = new Set(rowsOf(output, 'changed').flatMap(([name = '', , mark]) => (mark === 'c' ? [] : name)));
  const packages = rowsOf(output, 'package')
    .filter(([status]) => status === 'ii')
    .map(([, name = '', version = '']): InstalledComponent => {
      return { kind: 'package', name, version, source: 'apt', state: changed.has(name) ? 'changed' : 'ok' };
    });
  return [...binaries, ...images, ...packages];
}

function differs(digest: string, wanted: string | undefined): boolean {
  return wanted !== undefined && wanted !== digest;
}

type Stamp = Readonly<Record<string, { readonly version: string; readonly sha256: string }>>;

function stampIn(output: string): Stamp {
  return (parseJson(sectionOf(output, 'stamp')) ?? {}) as Stamp;
}

function rowsOf(output: string, name: string): readonly (readonly string[])[] {
  const lines = sectionOf(output, name).split('\n');
  return lines.filter((line) => line.trim() !== '').map((line) => line.trim().split(/\s+/));
}

function sectionOf(output: string, name: string): string {
  return new RegExp(`^@${name}\\n([^]*?)(?=^@[a-z]+$|$(?![^]))`, 'm').exec(output)?.[1] ?? '';
}
