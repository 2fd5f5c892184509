// Scans all etcd keys with awk(1): every machine has awk, and millions of keys need not cross the network.
import content from './content.awk';
import pages from './pages.awk';
import valuePrefixes from './value-prefixes.awk';

/**
 * etcd loads the values of a page even when only keys are asked for (server/storage/mvcc, rangeKeys). A value has up
 * to 1.5 MiB, so this is 750 MiB at most: well below the member's memory limit (control-plane/memory-limits.ts).
 */
const KEYS_PER_PAGE = 500;
/** Values are copied into the response too, and fill the client's memory. */
const VALUES_PER_PAGE = 100;

/** The etcdctl arguments that KEYSPACE_SUMMARY_AWK uses. */
export const KEYSPACE_QUERY = 'get --from-key --keys-only --command-timeout=10m';
/** A digest of all keys, and the object count of each resource (ADR 0012). */
export const KEYSPACE_SUMMARY_AWK: string = withPages(content, KEYS_PER_PAGE);
/** How many values are encrypted with which key. */
export const VALUE_PREFIXES_AWK: string = withPages(valuePrefixes, VALUES_PER_PAGE);

function withPages(program: string, pageSize: number): string {
  return `BEGIN { page_size = ${pageSize} }\n${program}${pages}`;
}
