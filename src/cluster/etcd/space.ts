// How fragmented a member's database is, and when defragmenting is worth pausing the member. Pure.
import { DEFRAG_MIN_BYTES, DEFRAG_MIN_PERCENT } from '../../node/jobs/defragmentation.ts';
import type { ObservedMember } from './types.ts';

type Sizes = Pick<NonNullable<ObservedMember['status']>, 'dbSizeBytes' | 'dbInUseBytes'>;

/** The share of a member's file that is not in use, 0 to 1. */
export function fragmentation({ dbSizeBytes, dbInUseBytes }: Sizes): number {
  return dbSizeBytes <= 0 ? 0 : Math.max(0, 1 - dbInUseBytes / dbSizeBytes);
}

/** Why a member is skipped; undefined if it needs defragmenting. Keep in sync with jobs/defragment-etcd.sh. */
export function defragSkipReason(sizes: Sizes): string | undefined {
  const { dbSizeBytes, dbInUseBytes } = sizes;
  if (dbSizeBytes < DEFRAG_MIN_BYTES) return `its database is smaller than ${DEFRAG_MIN_BYTES / 1024 ** 2} MiB`;
  if ((dbSizeBytes - dbInUseBytes) * 100 > dbSizeBytes * DEFRAG_MIN_PERCENT) return undefined;
  return `${Math.round(fragmentation(sizes) * 100)} % of its database is unused; the threshold is ${DEFRAG_MIN_PERCENT} %`;
}
