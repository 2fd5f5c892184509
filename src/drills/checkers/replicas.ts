// At the end all etcd members hold the same data. A client reads from one member, so it cannot see divergence.
import type { History, ReplicaRecord } from '../history/history.ts';
import type { CheckResult } from '../judging/report-model.ts';
import { pluralize, seconds, toCheckResult } from './evidence.ts';

/** Compares the hashes of etcd's own corruption check. Hashes differ if compaction revisions differ. */
export function checkReplicas({ replicas }: History): CheckResult {
  const counts = { members: replicas.length };
  const [first, ...others] = replicas;
  if (first === undefined)
    return toCheckResult('replicas', { counts, doubt: 'no etcd member was queried', detail: '' });
  const isComparable = ({ revision, compactRevision }: ReplicaRecord) =>
    revision === first.revision && compactRevision === first.compactRevision;
  const anomalies = others
    .filter((other) => isComparable(other) && other.hash !== first.hash)
    .slice(0, 1)
    .map(({ t, member }) => ({
      t,
      text: `${first.member} and ${member} hold different data at revision ${first.revision}, seen at ${seconds(t)}`,
      excerpt: replicas.map(replicaLine),
    }));
  const apart = others.find((other) => !isComparable(other));
  const doubt = apart && `${apart.member} and ${first.member} were compacted at different revisions`;
  const detail = `${pluralize(replicas.length, 'member')} with the same data at revision ${first.revision}`;
  return toCheckResult('replicas', { counts, anomalies, doubt, detail });
}

function replicaLine({ t, member, revision, hash, compactRevision }: ReplicaRecord): string {
  return `${seconds(t)}  ${member}  hash ${hash} at revision ${revision}, ${Number(compactRevision) < 0 ? 'never compacted' : `compacted at ${compactRevision}`}`;
}
