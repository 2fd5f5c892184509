// The runc of new clusters. It is newer than that of the listed releases, whose components never change.
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf } from '../../core/errors.ts';
import { FIXED_RUNC } from '../../spec/settings/security-defaults.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { isOlder } from '../../spec/versions/versions.ts';
import { type BundleOpener, bundleContains } from '../bundle/open.ts';
import { listArtifacts } from '../list.ts';
import type { PullOptions } from '../pull.ts';
import type { Artifact, CachedArtifact } from '../types.ts';

const isOldRunc = ({ name, version }: Artifact): boolean => name === 'runc' && isOlder(version, FIXED_RUNC);
const asFixed = (artifact: Artifact): Artifact => ({ ...artifact, version: FIXED_RUNC });

/** Gets it besides the runc in `artifacts`: if the file names none, only the machines know which the cluster runs. */
export async function pullFixedRunc(
  ctx: Context,
  { versions, registries }: ClusterSpec,
  artifacts: readonly Artifact[],
  options: PullOptions = {},
): Promise<readonly CachedArtifact[]> {
  if (versions?.runc !== undefined || (await hasOnlyOldRunc(ctx, artifacts, options.bundle))) return [];
  const { pullArtifacts } = await import('../pull.ts');
  try {
    return await pullArtifacts(ctx, artifacts.filter(isOldRunc).map(asFixed), { ...options, registries });
  } catch (error) {
    if (!hasCode(error, 'ARTIFACT_UNAVAILABLE', 'HOST_TOOL_MISSING')) throw error;
    const text = `continuing without runc ${FIXED_RUNC}, which new clusters get: ${messageOf(error)}`;
    ctx.emit('warning', { text, isLeftUndone: true });
    return [];
  }
}

/** True if this host gets runc from a bundle, now or through its cache, and that has only the old one. */
export async function hasOnlyOldRunc(
  ctx: Context,
  artifacts: readonly Artifact[],
  open: BundleOpener | undefined,
): Promise<boolean> {
  const old = artifacts.filter(isOldRunc);
  const uncached = (await listArtifacts(old.map(asFixed))).filter(({ state }) => state !== 'cached');
  if (uncached.length === 0) return false;
  const bundle = await open?.(ctx).catch((error: unknown) => {
    // A missing bundle is an error only when a file from it is needed.
    if (hasCode(error, 'ARTIFACT_UNAVAILABLE')) return undefined;
    throw error;
  });
  if (bundle !== undefined) return !uncached.every(({ artifact }) => bundleContains(bundle, artifact));
  return (await listArtifacts(old)).some(({ source }) => source === 'bundle');
}
