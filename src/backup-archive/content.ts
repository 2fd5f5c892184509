// One hash over all keys of etcd, and the number of objects (ADR 0012). A restore changes neither.
import { LARGE_REQUEST_OPTIONS } from '../cluster/etcd/deadline.ts';
import { etcdctl } from '../cluster/etcd/etcdctl.ts';
import type { Context } from '../core/context.ts';
import { QuorateError } from '../core/errors.ts';
import { recordsOf } from '../core/processes/script.ts';
import { lastLine, shellJoin } from '../core/text.ts';
import type { Machine } from '../machines/machine.ts';
import { KEYSPACE_QUERY, KEYSPACE_SUMMARY_AWK } from '../node/jobs/etcd-keys.ts';

/** Covers all keys without a lease. */
export interface KeyspaceSummary {
  /** Lower-case hex SHA-256 (format.ts, contentHash). */
  readonly contentHash: string;
  readonly keys: number;
  /** By resource: `pods`, `apiregistration.k8s.io/apiservices`. */
  readonly objects: Readonly<Record<string, number>>;
}

/** `etcdctl`: its argv up to the command. Revision 0 is the current one. */
function contentCommand(etcdctl: readonly string[], revision = 0): readonly string[] {
  const ask = `ask=${shellJoin(etcdctl)} ${KEYSPACE_QUERY}`;
  return ['env', 'LC_ALL=C', ask, `revision=${revision}`, 'awk', KEYSPACE_SUMMARY_AWK];
}

/** Computed on the machine, so that millions of keys never travel. Throws ETCD_UNAVAILABLE for an incomplete list. */
export async function readKeyspaceSummary(
  ctx: Context,
  machine: Pick<Machine, 'name' | 'exec'>,
  revision?: number,
  client: readonly string[] = etcdctl(),
): Promise<KeyspaceSummary> {
  const { stdout, stderr } = await machine.exec(ctx, contentCommand(client, revision), LARGE_REQUEST_OPTIONS);
  return requireContent(stdout, stderr, machine.name);
}

function requireContent(stdout: string, stderr: string, where: string): KeyspaceSummary {
  const content = parseContent(stdout);
  if (content !== undefined) return content;
  const why = lastLine(stderr) || 'the list of keys is not complete';
  throw new QuorateError('ETCD_UNAVAILABLE', `cannot read the etcd keys on ${where}: ${why}`);
}

/** Parses the output of KEYSPACE_SUMMARY_AWK; undefined when the list was incomplete. */
function parseContent(text: string): KeyspaceSummary | undefined {
  const lines = text.split('\n');
  const hash = lines.map((line) => /^([0-9a-f]{64}) /.exec(line)?.[1]).find((found) => found !== undefined);
  const keys = lines.map((line) => /^keys\t(\d+)$/.exec(line)?.[1]).find((found) => found !== undefined);
  if (hash === undefined || keys === undefined) return undefined;
  const objects = recordsOf(text)('object').map(([name = '', count]): [string, number] => [name, Number(count)]);
  return { contentHash: hash, keys: Number(keys), objects: Object.fromEntries(objects.sort(byName)) };
}

function byName([a]: [string, number], [b]: [string, number]): number {
  return a < b ? -1 : 1;
}

/** The name that kubectl uses: etcd stores nodes as `minions`. */
export function resourceName(stored: string): string {
  return stored === 'minions' ? 'nodes' : stored;
}

/** `pods: 12 instead of 13` for each resource that differs. */
export function countDifferences(
  wanted: KeyspaceSummary['objects'],
  found: KeyspaceSummary['objects'],
): readonly string[] {
  return [...new Set([...Object.keys(wanted), ...Object.keys(found)])]
    .filter((name) => wanted[name] !== found[name])
    .sort()
    .map((name) => `${resourceName(name)}: ${found[name] ?? 0} instead of ${wanted[name] ?? 0}`);
}

export function keyspaceDifferences(wanted: KeyspaceSummary, found: KeyspaceSummary): readonly string[] {
  return [
    ...countDifferences(wanted.objects, found.objects),
    ...(wanted.keys === found.keys ? [] : [`${found.keys} keys instead of ${wanted.keys}`]),
    ...(wanted.contentHash === found.contentHash ? [] : ['a different content hash']),
  ];
}
