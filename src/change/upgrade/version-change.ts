// Whether the cluster can go to the version in cluster.yaml: forward within the skew policy, back only while nothing
// irreversible has happened.
import { parseClusterConfiguration } from '../../cluster/observe/cluster-configuration.ts';
import type { Observed } from '../../cluster/observed.ts';
import type { ClusterRecord } from '../../node/cluster-record.ts';
import { type ClusterSpec, controlPlanes } from '../../spec/types.ts';
import {
  compareVersions,
  controlPlaneUpgrade,
  formatVersion,
  parseVersion,
  type Version,
  type VersionVerdict,
} from '../../spec/versions/versions.ts';

/** The version that all machines have reached; undefined in a cluster that has not formed. */
export function reachedVersion(observed: Observed): string | undefined {
  const { record, clusterConfiguration } = observed.kube ?? {};
  if (record !== undefined) return record.kubernetesVersion;
  return parseClusterConfiguration(clusterConfiguration).kubernetesVersion;
}

/** The target of `upgrade --rollback`. */
export function rollbackVersion(record: ClusterRecord | undefined): string | undefined {
  if (record?.rollingBackTo !== undefined) return record.rollingBackTo;
  return record?.upgradingTo === undefined ? record?.previousVersion : record.kubernetesVersion;
}

export interface VersionChange extends VersionVerdict {
  /** cluster.yaml names an older version than a control plane runs. */
  readonly isBack?: boolean;
}

export function versionChange(spec: ClusterSpec, observed: Observed): VersionChange {
  const from = parseVersion(reachedVersion(observed) ?? '');
  const to = parseVersion(spec.kubernetesVersion);
  if (from === undefined || to === undefined) return { ok: true, reason: 'the current version is not known' };
  const planes = planeVersions(spec, observed);
  const newest = planes.reduce((a, b) => (compareVersions(b, a) > 0 ? b : a), from);
  if (compareVersions(to, newest) >= 0) return controlPlaneUpgrade(from, to);
  return { ...wayBack(newest, to, planes), isBack: true };
}

/** Uses the control planes' kubelet versions: each kubelet is upgraded together with its API server. */
function planeVersions(spec: ClusterSpec, observed: Observed): readonly Version[] {
  const names = controlPlanes(spec).map(({ name }) => name);
  return (observed.kube?.nodes ?? [])
    .filter(({ name }) => names.includes(name))
    .flatMap(({ version }) => parseVersion(version) ?? []);
}

/**
 * Patch releases share a storage format. Once all API servers run a new minor version, they may store objects that the
 * older version cannot read.
 */
function wayBack(newest: Version, to: Version, planes: readonly Version[]): VersionVerdict {
  const step = `${formatVersion(newest)} back to ${formatVersion(to)}`;
  if (newest.major === to.major && newest.minor === to.minor)
    return { ok: true, reason: `${step} is within a minor version` };
  if (newest.minor - to.minor > 1) return { ok: false, reason: `${step} is more than one minor version` };
  const old = planes.filter(({ minor }) => minor === to.minor).length;
  const still = old === 1 ? 'control plane still runs' : 'control planes still run';
  if (old > 0) return { ok: true, reason: `${step}: ${old} ${still} ${to.major}.${to.minor}` };
  return {
    ok: false,
    reason: `${step} is a downgrade: all control planes run ${formatVersion(newest)} and may have stored objects that an older API server cannot read; restore the snapshot from before the upgrade into a new cluster instead`,
  };
}
