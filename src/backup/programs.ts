// The binaries that read a backup on this host.
import type { BundleOpener } from '../artifacts/bundle/open.ts';
import { rehearsalPrograms, withFips } from '../artifacts/catalog.ts';
import { listArtifacts } from '../artifacts/list.ts';
import { pullArtifacts } from '../artifacts/pull.ts';
import { discoverRelease } from '../artifacts/releases/learn.ts';
import type { BinaryArtifact } from '../artifacts/types.ts';
import { type ArchiveLabel, minorVersionNumber } from '../backup-archive/format.ts';
import type { Context } from '../core/context.ts';
import type { ClusterSpec } from '../spec/types.ts';

/** Paths of the binaries that a rehearsal runs. */
export type BackupPrograms = Readonly<Record<'etcd' | 'etcdctl' | 'etcdutl' | 'kube-apiserver', string>>;

/**
 * The only binary that opening a backup needs. The cluster's etcdutl is used if it is cached and matches the backup's
 * minor version. Throws ARTIFACT_UNAVAILABLE.
 */
export async function etcdutlFor(
  ctx: Context,
  spec: ClusterSpec,
  label: ArchiveLabel | undefined,
  bundle: BundleOpener | undefined,
): Promise<{ readonly path: string; readonly version: string }> {
  const etcdutlOf = (version: string): readonly BinaryArtifact[] =>
    withFips(rehearsalPrograms(version), spec.fips).filter(({ name }) => name === 'etcdutl');
  const [own] = await listArtifacts(etcdutlOf(spec.kubernetesVersion));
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

/** The binaries of the Kubernetes version that made the backup. Throws ARTIFACT_UNAVAILABLE. */
export async function programsToRehearse(
  ctx: Context,
  spec: ClusterSpec,
  label: ArchiveLabel | undefined,
  bundle: BundleOpener | undefined,
): Promise<BackupPrograms> {
  const version = label?.kubernetesVersion ?? spec.kubernetesVersion;
  await discoverRelease(ctx, version, { bundle });
  return (await pullQuietly(ctx, withFips(rehearsalPrograms(version), spec.fips), bundle)) as BackupPrograms;
}

async function pullQuietly(
  ctx: Context,
  programs: readonly BinaryArtifact[],
  bundle: BundleOpener | undefined,
): Promise<Readonly<Record<string, string>>> {
  // Cached binaries are not reported.
  const emit: Context['emit'] = (code, data) => {
    const isCached = code === 'artifact.ready' && (data as { source?: string }).source === 'cache';
    if (!isCached) ctx.emit(code, data);
  };
  const cached = await pullArtifacts({ ...ctx, emit }, programs, { bundle });
  return Object.fromEntries(cached.map(({ artifact, path }) => [artifact.name, path]));
}
