// Checks timings that must be consistent for the component to start, and timings that slow down failover.
import { invalid, type SpecFinding, warning } from '../../problem.ts';
import { durationMs } from '../../upstream/kinds.ts';
import type { FlagSet } from './flags.ts';

/** Flags that must be set together, shortest first. Each must be longer than the previous value times a factor. */
interface Ladder {
  readonly names: readonly string[];
  readonly factors: readonly number[];
  readonly example: string;
}

const LEASES: Ladder = {
  names: ['leader-elect-retry-period', 'leader-elect-renew-deadline', 'leader-elect-lease-duration'],
  factors: [1.2, 1],
  example: 'leader-elect-lease-duration: 15s, leader-elect-renew-deadline: 10s and leader-elect-retry-period: 2s',
};
const LADDERS: Readonly<Record<string, Ladder>> = {
  'kube-controller-manager': LEASES,
  'kube-scheduler': LEASES,
  etcd: {
    names: ['heartbeat-interval', 'election-timeout'],
    factors: [5],
    example: 'heartbeat-interval: 100 and election-timeout: 1000 (milliseconds)',
  },
};

/** Beyond this, a failure lasts noticeably longer than with upstream's values. */
const SLOW: Readonly<Record<string, readonly [limitMs: number, consequence: string]>> = {
  'leader-elect-lease-duration': [15_000, 'when the leader fails, no instance takes over for this long'],
  'election-timeout': [1_000, 'when the etcd leader fails, writes stop for at least this long'],
  'node-monitor-grace-period': [50_000, 'pods of a lost node are replaced only after this period'],
};

export function* checkTimings({ component, path, args }: FlagSet): Iterable<SpecFinding> {
  for (const [name, [limit, consequence]] of Object.entries(SLOW)) {
    const value = millisecondsOf(args[name]);
    if (value === undefined || value <= limit) continue;
    yield warning([...path, name], `${name} ${args[name]} makes failover slower: ${consequence}`, 'leave it out');
  }
  const ladder = LADDERS[component];
  const written = ladder?.names.filter((name) => args[name] !== undefined) ?? [];
  const [first] = written;
  if (ladder === undefined || first === undefined) return;
  if (written.length < ladder.names.length) {
    const missing = ladder.names.filter((name) => !written.includes(name));
    const message = `${written.join(' and ')} must be set together with ${missing.join(' and ')}`;
    yield invalid([...path, first], message, `write all of them, for example: ${ladder.example}`, { at: 'key' });
    return;
  }
  for (const [index, factor] of ladder.factors.entries()) {
    const [shorter = '', longer = ''] = ladder.names.slice(index, index + 2);
    const [less, more] = [millisecondsOf(args[shorter]), millisecondsOf(args[longer])];
    if (
      less === undefined ||
      more === undefined ||
      more > less * factor ||
      (component === 'etcd' && more === less * factor)
    ) {
      continue;
    }
    const message = `${longer} must be ${factor === 1 ? 'more than' : `at least ${factor} times`} ${shorter}, or ${component} does not start`;
    yield invalid([...path, longer], message, `write, for example: ${ladder.example}`);
  }
}

/** etcd's flags are in milliseconds, without a unit. */
function millisecondsOf(value: unknown): number | undefined {
  return durationMs(value) ?? (/^[0-9]+$/.test(String(value)) ? Number(value) : undefined);
}
