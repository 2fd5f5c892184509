// Counts etcd values by their encryption prefix. The values never leave the machine.
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { lastLine, shellJoin } from '../../core/text.ts';
import { scaledFlags } from '../../core/time/time-factor.ts';
import { PORTABLE_ETCDCTL } from '../../machines/etcdctl.ts';
import type { Machine } from '../../machines/machine.ts';
import { VALUE_PREFIXES_AWK } from '../../node/jobs/etcd-keys.ts';
import { LARGE_REQUEST_FLAG, LARGE_REQUEST_OPTIONS } from './deadline.ts';

/** argv that counts the values under `keyPrefix`. `client`: etcdctl's argv without a subcommand. */
export function countPrefixesArgv(client: readonly string[], keyPrefix: string): readonly string[] {
  const end = keyPrefix.slice(0, -1) + String.fromCharCode(keyPrefix.charCodeAt(keyPrefix.length - 1) + 1);
  const ask = `ask=${shellJoin([...client, ...scaledFlags([LARGE_REQUEST_FLAG]), 'get'])}`;
  return ['env', 'LC_ALL=C', ask, 'revision=0', `from=${keyPrefix}`, `to=${end}`, 'awk', VALUE_PREFIXES_AWK];
}

/** Counts the values under `keyPrefix` by encryption prefix. Throws COMMAND_FAILED if not all could be read. */
export async function countByEncryption(
  ctx: Context,
  machine: Machine,
  keyPrefix: string,
): Promise<ReadonlyMap<string, number>> {
  const { stdout, stderr } = await machine.exec(
    ctx,
    countPrefixesArgv(PORTABLE_ETCDCTL, keyPrefix),
    LARGE_REQUEST_OPTIONS,
  );
  const counts = parseCounts(stdout);
  if (counts !== undefined) return counts;
  throw new QuorateError(
    'COMMAND_FAILED',
    `cannot read all values under ${keyPrefix} on ${machine.name}: ${lastLine(stderr)}`,
  );
}

/** Parses the output of countPrefixesArgv; undefined if it is incomplete. */
export function parseCounts(text: string): ReadonlyMap<string, number> | undefined {
  if (!/^all \d+$/m.test(text)) return undefined;
  return new Map([...text.matchAll(/^(\d+) (.+)$/gm)].map(([, count, name = '']) => [name, Number(count)]));
}
