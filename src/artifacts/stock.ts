// Keeps in the cache what a restore and a rehearsal need: in a disaster, the network may be down with the cluster.
import type { Context } from '../core/context.ts';
import { hasCode, messageOf } from '../core/errors.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { knownArchitectures } from './architectures.ts';
import { requiredArtifacts, withRehearsalPrograms } from './catalog.ts';
import { listArtifacts } from './list.ts';
import { forArchitectures } from './platform.ts';
import { type PullOptions, pullArtifacts } from './pull.ts';
import { optionalFor } from './types.ts';

/** Where the cached components of a cluster came from. */
export interface ComponentOrigins {
  /** Upstream's binaries and images. */
  readonly official: number;
  /** Compiled or packed on this host. */
  readonly built: number;
  /** A bundle does not say how its files were made. */
  readonly fromBundle: number;
  readonly notCached: number;
}

export interface PrefetchOptions extends Pick<PullOptions, 'bundle'> {
  /** False after a run that changed nothing. */
  readonly mayBuild: boolean;
}

/** Warns about artifacts that are unavailable: the cluster runs without them. Throws only ABORTED. */
export async function prefetchArtifacts(
  ctx: Context,
  spec: ClusterSpec,
  { bundle, mayBuild }: PrefetchOptions,
): Promise<ComponentOrigins> {
  const required = forArchitectures(requiredArtifacts(spec), await knownArchitectures(spec));
  const listed = await listArtifacts(withRehearsalPrograms(required, spec.kubernetesVersion));
  const missing = listed.filter(({ state }) => state !== 'cached').map(({ artifact }) => artifact);
  // A host with an empty cache must not compile all of Kubernetes for a cluster that runs already.
  const neverBuilds = !mayBuild || missing.some((artifact) => required.includes(artifact) && !optionalFor(artifact));
  try {
    await pullArtifacts(ctx, missing, { bundle, registries: spec.registries, neverBuilds });
  } catch (error) {
    if (hasCode(error, 'ABORTED')) throw error;
    const advice = 'this host lacks components to restore or rehearse without a network; run: quorate artifacts pull';
    ctx.emit('warning', { text: `${advice}\n${messageOf(error)}` });
  }
  const sources = (await listArtifacts(required)).map(({ source }) => source);
  const countOf = (...wanted: typeof sources): number => sources.filter((source) => wanted.includes(source)).length;
  return {
    official: countOf('download', 'registry'),
    built: countOf('build', 'pack'),
    fromBundle: countOf('bundle'),
    notCached: countOf(undefined),
  };
}
