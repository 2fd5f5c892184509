// A machine's sample, taken every 2 s. Components that are not running are absent. The script takes
// about 10 ms of CPU time, so it starts few programs.

import { parseBackends } from '../../../cluster/machines/machine-facts.ts';
import type { Context } from '../../../core/context.ts';
import { recordsOf } from '../../../core/processes/script.ts';
import type { Machine } from '../../../machines/machine.ts';
import { type OperatorLock, parseLock } from '../../../node/facts/lock-holder.ts';
import { renderScript, scriptArgv } from '../../../node/scripts/script.ts';
import { type ClusterSpec, etcdMachines, loadBalancers, type MachineSpec } from '../../../spec/types.ts';
import { END_OF_RESPONSE } from './link.ts';
import sample from './sample.sh';

/** A member's own etcd metrics. Missing metrics are absent. */
export interface MemberSample {
  /** Lower-case hexadecimal. */
  readonly id?: string;
  /** The member knows a leader. */
  readonly hasLeader: boolean;
  readonly isLeader: boolean;
  readonly isLearner: boolean;
  readonly leaderChanges?: number;
  /** WAL fsyncs since the member started: their count, and their total duration in seconds. */
  readonly fsyncs?: number;
  readonly fsyncSeconds?: number;
  readonly dbSizeBytes?: number;
  readonly dbInUseBytes?: number;
  /** The last log entry that the member applied. */
  readonly appliedIndex?: number;
}

/** The latest sample of one machine. */
export interface MachineSample {
  /** Absent on machines that never hold the virtual IP. */
  readonly holdsVip?: boolean;
  /** Status of each API server in its HAProxy, if it answers. */
  readonly backends?: Readonly<Record<string, string>>;
  /** down: the etcd member does not respond. Absent if the machine has no member, or cannot query it. */
  readonly member?: MemberSample | 'down';
  readonly lock?: OperatorLock;
}

/**
 * curl's exit codes for "could not connect" and "no answer in time" (curl(1)), and 52, 56 for a connection that
 * ended.
 */
const NO_ANSWER = ['7', '28', '52', '56'];

/** undefined: only a heartbeat. */
export function parseSample(lines: readonly string[]): MachineSample | undefined {
  const at = lines.indexOf('haproxy');
  const [own, stat] = at < 0 ? [lines, []] : [lines.slice(0, at), lines.slice(at + 1)];
  const vip = own.find((line) => line.startsWith('vip '));
  const member = parseMember(own);
  const backends = parseBackends(stat);
  if (lines.length <= 1) return undefined;
  return {
    ...(vip === undefined ? {} : { holdsVip: vip === 'vip held' }),
    ...(member === undefined ? {} : { member }),
    ...(Object.keys(backends).length === 0 ? {} : { backends }),
    ...parseLock(recordsOf(own.join('\n'))('lock')[0]),
  };
}

function parseMember(lines: readonly string[]): MachineSample['member'] {
  const code = lines.find((line) => line.startsWith('curl '))?.slice('curl '.length);
  if (code !== undefined && NO_ANSWER.includes(code)) return 'down';
  const metrics = new Map(lines.filter((line) => line.startsWith('etcd_')).map(nameAndValue));
  if (metrics.size === 0) return undefined;
  const number = (key: string, name: string) => {
    const value = metrics.get(`etcd_${name}`);
    return value === undefined || !Number.isFinite(value) ? {} : { [key]: value };
  };
  const id = /^etcd_server_id\{server_id="([0-9a-f]+)"\} 1$/m.exec(lines.join('\n'))?.[1]?.replace(/^0+(?=.)/, '');
  return {
    ...(id === undefined ? {} : { id }),
    hasLeader: metrics.get('etcd_server_has_leader') === 1,
    isLeader: metrics.get('etcd_server_is_leader') === 1,
    isLearner: metrics.get('etcd_server_is_learner') === 1,
    ...number('leaderChanges', 'server_leader_changes_seen_total'),
    ...number('fsyncs', 'disk_wal_fsync_duration_seconds_count'),
    ...number('fsyncSeconds', 'disk_wal_fsync_duration_seconds_sum'),
    ...number('dbSizeBytes', 'mvcc_db_total_size_in_bytes'),
    ...number('dbInUseBytes', 'mvcc_db_total_size_in_use_in_bytes'),
    ...number('appliedIndex', 'server_proposals_applied_total'),
  };
}

/** `etcd_server_id{server_id="8e9e"} 1`: labels are left out. */
function nameAndValue(line: string): [string, number] {
  const space = line.lastIndexOf(' ');
  return [line.slice(0, space).replace(/\{.*/, ''), Number(line.slice(space + 1))];
}

/** Requests a heartbeat, which collects nothing. */
export const HEARTBEAT_REQUEST = 'beat';
/** Requests everything that parseSample reads. */
export const SAMPLE_REQUEST = 'look';

/** Names of etcd's metrics that are wanted, without `etcd_`, as an extended regular expression. */
const METRICS = [
  'server_(has_leader|is_leader|is_learner|id|leader_changes_seen_total|proposals_applied_total)',
  'disk_wal_fsync_duration_seconds_(sum|count)',
  'mvcc_db_total_size_in_(use_in_)?bytes',
].join('|');

export const SAMPLE_SCRIPT = renderScript(sample, { ETCD_METRICS: METRICS, END_OF_ANSWER: END_OF_RESPONSE });

/** Runs the sampling script on a machine while the stream is open. Throws the errors of Machine.open. */
export function openSampler(ctx: Context, spec: ClusterSpec, machine: Machine) {
  const isAmong = (machines: readonly MachineSpec[]) => machines.some(({ name }) => name === machine.name);
  const balances = isAmong(loadBalancers(spec));
  const argv = [
    balances && spec.endpoint.vip !== undefined ? spec.endpoint.vip : '-',
    isAmong(etcdMachines(spec)) ? 'etcd' : '-',
    balances && spec.loadBalancer.type === 'haproxy' ? 'haproxy' : '-',
  ];
  return machine.open(ctx, scriptArgv(SAMPLE_SCRIPT, argv));
}
