// The binaries that read a backup.
import type { BundleOpener } from '../artifacts/bundle/open.ts';
import { rehearsalPrograms, withFips } from '../artifacts/catalog.ts';
import { componentVersions, supportedKubernetesVersions } from '../artifacts/components.ts';
import { listArtifacts } from '../artifacts/list.ts';
import { forArch, forThisHost } from '../artifacts/platform.ts';
import { pullArtifacts } from '../artifacts/pull.ts';
import { discoverRelease } from '../artifacts/releases/learn.ts';
import type { BinaryArtifact } from '../artifacts/types.ts';
import { type ArchiveLabel, type ArchiveMeta, minorVersionNumber } from '../backup-archive/format.ts';
import type { Context } from '../core/context.ts';
import { hasCode, messageOf } from '../core/errors.ts';
import { machinesWithOwnFiles } from '../node/jobs/machine-files.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { ADOPTED_VERSIONS, nearestRelease } from '../spec/versions/releases.ts';

/** Paths of the binaries that a rehearsal runs. */
export type BackupPrograms = Readonly<Record<'etcd' | 'etcdctl' | 'etcdutl' | 'kube-apiserver', string>>;

export interface Etcdutl {
  readonly path: string;
  readonly version: string;
}

/** Before a backup without a label is decrypted, only cluster.yaml can tell. */
export function isFromKubeadm(spec: ClusterSpec, label: ArchiveLabel | undefined): boolean {
  return label === undefined ? machinesWithOwnFiles(spec).length > 0 : label.machines !== undefined;
}

/** For the snapshot of a kubeadm cluster. `arch`: of the machine that runs it. Throws ARTIFACT_UNAVAILABLE. */
export async function nearestEtcdutl(
  ctx: Context,
  etcdVersion: string,
  bundle: BundleOpener | undefined,
  arch?: string,
): Promise<Etcdutl> {
  const wanted = (await nearestEtcd(etcdVersion)).filter(({ name }) => name === 'etcdutl');
  return { path: (await pullQuietly(ctx, wanted, bundle, arch)).etcdutl ?? '', version: wanted[0]?.version ?? '' };
}

/**
 * The only binary that opening a backup needs. The cluster's etcdutl is used if it is cached and matches the backup's
 * minor version. Throws ARTIFACT_UNAVAILABLE.
 */
export async function etcdutlFor(
  ctx: Context,
  spec: ClusterSpec,
  label: ArchiveLabel | undefined,
  bundle: BundleOpener | undefined,
): Promise<Etcdutl> {
  if (isFromKubeadm(spec, label)) {
    return nearestEtcdutl(
      ctx,
      label?.etcdVersion ?? componentVersions(nearestRelease(spec.kubernetesVersion)).etcd,
      bundle,
    );
  }
  const etcdutlOf = (version: string): readonly BinaryArtifact[] =>
    withFips(rehearsalPrograms(version, spec.versions), spec.fips).filter(({ name }) => name === 'etcdutl');
  const [own] = await listArtifacts(forThisHost(etcdutlOf(spec.kubernetesVersion)));
  if (
    own?.path !== undefined &&
    label !== undefined &&
    minorVersionNumber(own.artifact.version) === minorVersionNumber(label.etcdVersion)
  ) {
    return { path: own.path, version: own.artifact.version };
  }
  const version = label?.kubernetesVersion ?? spec.kubernetesVersion;
  await discoverRelease(ctx, version, { bundle });
  const wanted = etcdutlOf(version);
  return { path: (await pullQuietly(ctx, wanted, bundle)).etcdutl ?? '', version: wanted[0]?.version ?? '' };
}

/** The binaries of the versions that made the backup. Throws ARTIFACT_UNAVAILABLE. */
export async function programsFor(
  ctx: Context,
  spec: ClusterSpec,
  { meta }: { readonly meta: ArchiveMeta },
  bundle: BundleOpener | undefined,
  arch?: string,
): Promise<AvailablePrograms> {
  if (meta.machines !== undefined) return programsForKubeadm(ctx, meta, bundle, arch);
  return { programs: await programsToRehearse(ctx, spec, meta.kubernetesVersion, bundle, arch) };
}

/** For a cluster that quorate built. Throws ARTIFACT_UNAVAILABLE. */
export async function programsToRehearse(
  ctx: Context,
  spec: ClusterSpec,
  version: string,
  bundle: BundleOpener | undefined,
  arch?: string,
): Promise<BackupPrograms> {
  await discoverRelease(ctx, version, { bundle });
  return (await pullQuietly(
    ctx,
    withFips(rehearsalPrograms(version, spec.versions), spec.fips),
    bundle,
    arch,
  )) as BackupPrograms;
}

/** A binary of Kubernetes that is only asked about settings, which is worth no build. Throws ARTIFACT_UNAVAILABLE. */
export async function componentBinary(
  ctx: Context,
  { kubernetesVersion: version, fips }: ClusterSpec,
  name: string,
  bundle: BundleOpener | undefined,
  arch?: string,
): Promise<string> {
  const wanted: BinaryArtifact = { kind: 'binary', name, version, installPath: `/usr/local/bin/${name}` };
  return (await pullQuietly(ctx, withFips([wanted], fips), bundle, arch, true))[name] ?? '';
}

/** The owner chooses etcd's version. Of the nearest minor version, a cached release comes first. */
async function nearestEtcd(version: string): Promise<readonly BinaryArtifact[]> {
  const distance = (release: string) =>
    Math.abs(minorVersionNumber(componentVersions(release).etcd) - minorVersionNumber(version));
  const releases = [...supportedKubernetesVersions(), ...ADOPTED_VERSIONS];
  const least = Math.min(...releases.map(distance));
  const choices = releases
    .filter((release) => distance(release) === least)
    .map((release) => rehearsalPrograms(release).filter(({ name }) => name.startsWith('etcd')));
  for (const programs of choices) {
    if ((await listArtifacts(forThisHost(programs))).some(({ state }) => state === 'cached')) return programs;
  }
  return choices[0] ?? [];
}

/** The binaries for a rehearsal, and why the checks that need an absent one cannot run. */
export interface AvailablePrograms {
  readonly programs: BackupPrograms;
  readonly withoutEtcd?: string;
  readonly withoutApiServer?: string;
}

/** For the backup of a kubeadm cluster, which may run any version. Throws ARTIFACT_UNAVAILABLE only for etcd. */
export async function programsForKubeadm(
  ctx: Context,
  { etcdVersion, kubernetesVersion }: Pick<ArchiveMeta, 'etcdVersion' | 'kubernetesVersion'>,
  bundle: BundleOpener | undefined,
  arch?: string,
): Promise<AvailablePrograms> {
  const wanted = await nearestEtcd(etcdVersion);
  const programs = { ...(await pullQuietly(ctx, wanted, bundle, arch)) } as BackupPrograms;
  const found = wanted[0]?.version ?? '';
  if (!canRead(found, etcdVersion)) {
    const why = `quorate has no etcd ${etcdVersion}, and etcd ${found.slice(1)} cannot read its data`;
    return { programs, withoutEtcd: why, withoutApiServer: why };
  }
  try {
    await discoverRelease(ctx, kubernetesVersion, { bundle });
    const server = rehearsalPrograms(kubernetesVersion).filter(({ name }) => name === 'kube-apiserver');
    return { programs: { ...programs, ...(await pullQuietly(ctx, server, bundle, arch)) } };
  } catch (error) {
    if (!hasCode(error, 'SPEC_UNSUPPORTED', 'ARTIFACT_UNAVAILABLE')) throw error;
    const [reason] = messageOf(error).split('\n');
    return { programs, withoutApiServer: `kube-apiserver ${kubernetesVersion} is unavailable: ${reason}` };
  }
}

/** etcd reads the data of its own minor version, and of the one before. */
export function canRead(reader: string, writer: string): boolean {
  return [0, 1].includes(minorVersionNumber(reader) - minorVersionNumber(writer));
}

/** `arch`: of the machine that runs the binaries; without it, they run on this host. */
async function pullQuietly(
  ctx: Context,
  programs: readonly BinaryArtifact[],
  bundle: BundleOpener | undefined,
  arch?: string,
  neverBuilds = false,
): Promise<Readonly<Record<string, string>>> {
  // Cached binaries are not reported.
  const emit: Context['emit'] = (code, data) => {
    const isCached = code === 'artifact.ready' && (data as { source?: string }).source === 'cache';
    if (!isCached) ctx.emit(code, data);
  };
  const cached = await pullArtifacts(
    { ...ctx, emit },
    arch === undefined ? forThisHost(programs) : forArch(programs, arch),
    { bundle, neverBuilds },
  );
  return Object.fromEntries(cached.map(({ artifact, path }) => [artifact.name, path]));
}
