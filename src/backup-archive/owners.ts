// Which cluster a backup belongs to. A name does not say: a cluster that is built again has its predecessor's.
import type { ArchiveLabel, BackupOwner } from './format.ts';

/**
 * The ID of each label's cluster. A label of an earlier release has none. It belongs to the one cluster that claims its
 * time, or else gets the ID `unknown-…` of its series. `owners`: what control planes know.
 */
export function clusterIdsOf(
  labels: readonly ArchiveLabel[],
  owners: readonly BackupOwner[] = [],
): ReadonlyMap<ArchiveLabel, string> {
  const claims = [...owners, ...labels.filter(({ claimsUntil }) => claimsUntil !== undefined)];
  const ids = new Map<ArchiveLabel, string>();
  for (const label of labels) {
    const claimants = new Set(claims.filter((one) => isClaimed(label, one)).map(({ clusterId }) => clusterId));
    const id = label.clusterId ?? (claimants.size === 1 ? [...claimants][0] : undefined);
    if (id !== undefined) ids.set(label, id);
  }
  // Named after the newest backup, which retention never removes.
  for (const series of seriesOf(labels.filter((label) => !ids.has(label))))
    for (const label of series) ids.set(label, `unknown-${series.at(-1)?.sha256.slice(0, 6)}`);
  return ids;
}

function isClaimed({ takenAt }: ArchiveLabel, { clusterCreatedAt, claimsUntil }: Partial<BackupOwner>): boolean {
  const takenMs = Date.parse(takenAt);
  return takenMs >= Date.parse(clusterCreatedAt ?? '') && takenMs <= Date.parse(claimsUntil ?? '');
}

/** Labels that one cluster can have made, the oldest first: its revision never falls, and it keeps a key. */
function seriesOf(labels: readonly ArchiveLabel[]): readonly (readonly ArchiveLabel[])[] {
  const all: ArchiveLabel[][] = [];
  for (const label of oldestFirst(labels)) {
    const follows = ({ revision, recipients }: ArchiveLabel) =>
      revision <= label.revision && recipients.some((recipient) => label.recipients.includes(recipient));
    const series = all.findLast((one) => one.slice(-1).every(follows));
    if (series === undefined) all.push([label]);
    else series.push(label);
  }
  return all;
}

function oldestFirst(labels: readonly ArchiveLabel[]): readonly ArchiveLabel[] {
  return [...labels].sort((a, b) => Date.parse(a.takenAt) - Date.parse(b.takenAt) || a.revision - b.revision);
}

/**
 * The owner with a claim to the labels without an ID, from its creation until `until`. A revision that falls in that
 * time shows a second cluster, and then the claim stays as it was.
 */
export function withClaim(owner: BackupOwner, until: string, labels: readonly ArchiveLabel[]): BackupOwner {
  if (Date.parse(owner.claimsUntil ?? '') >= Date.parse(until)) return owner;
  const claiming = { ...owner, claimsUntil: until };
  const claimed = oldestFirst(labels.filter((label) => label.clusterId === undefined && isClaimed(label, claiming)));
  return claimed.some(({ revision }, index) => revision < (claimed[index - 1]?.revision ?? 0)) ? owner : claiming;
}

export function isUnknownId(clusterId: string): boolean {
  return clusterId.startsWith('unknown-');
}

/** As lists show it, and as options accept it. */
export function shortId(clusterId: string): string {
  return isUnknownId(clusterId) ? clusterId : clusterId.slice(0, 8);
}
