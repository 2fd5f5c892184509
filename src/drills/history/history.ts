// What was done to a cluster, and what clients saw: one JSON record a line, written during a drill and never changed.
// Every verdict is computed from it, and can be computed again (`quorate drill check`). Times are milliseconds since
// the start of the history, by the monotonic clock of the recording host.
import * as z from 'zod';
import { OUTCOMES } from '../../assess/findings.ts';
import { QuorateError } from '../../core/errors.ts';

/** Incremented when older releases can no longer read a history. */
export const HISTORY_VERSION = 1;

/** The deeply read-only type of a schema. */
type Of<S extends z.ZodType> = ReadOnly<z.infer<S>>;
type ReadOnly<T> = T extends (infer Item)[]
  ? readonly ReadOnly<Item>[]
  : T extends object
    ? { readonly [Key in keyof T]: ReadOnly<T[Key]> }
    : T;

const TIME = z.number().nonnegative();
/** Jepsen's words. ok: it happened. fail: it certainly did not. info: unclear, and it may still happen. */
const TYPE = z.enum(['ok', 'fail', 'info']);
export type OperationType = Of<typeof TYPE>;

const SERIES = z.object({
  /** `api-write-new`, `server-read-cp1-reused` */
  name: z.string(),
  title: z.string(),
  /** new: one connection for each operation. reused: one for all. stream: a watch. */
  connection: z.enum(['new', 'reused', 'stream']),
  /** The machine that is probed directly, bypassing the load balancers. */
  machine: z.string().exactOptional(),
  /** Time between operations: an outage cannot be measured more precisely. */
  intervalMs: z.number(),
  /** Keys that a stream must deliver; `set-*` matches a prefix. Absent: the keys that it delivered. */
  keys: z.array(z.string()).exactOptional(),
});
/** One kind of request, repeated all the time. */
export type SeriesInfo = Of<typeof SERIES>;

const SECONDS = z.object({ min: z.number(), max: z.number() });
const WATCHED = z.object({
  series: z.string(),
  /** The Service that the prediction is about, as `namespace/name`. */
  service: z.string().exactOptional(),
  /** A Prediction of the model, made just before the fault. */
  predicted: z.object({
    outcome: z.enum(OUTCOMES),
    cause: z.string(),
    why: z.string(),
    stops: z.boolean().exactOptional(),
    seconds: SECONDS.exactOptional(),
    degradedSeconds: SECONDS.exactOptional(),
  }),
});
/** An application of --watch. */
export type WatchedInfo = Of<typeof WATCHED>;

const HEADER = z.object({
  kind: z.literal('header'),
  version: z.literal(HISTORY_VERSION),
  run: z.string(),
  scenario: z.string(),
  /** The repetition number, starting at 1. */
  repetition: z.number(),
  seed: z.number(),
  cluster: z.string(),
  profile: z.enum(['default', 'fast']),
  /** What the control planes ran with. Absent: those of the profile. */
  nodeTimings: z.object({ graceSeconds: z.number(), tolerationSeconds: z.number() }).exactOptional(),
  /** When the history started, in milliseconds since the Unix epoch. */
  originMs: z.number(),
  /** What registers held at the start; others did not exist. */
  registers: z.record(z.string(), z.string()),
  series: z.array(SERIES),
  watched: z.array(WATCHED).exactOptional(),
  /** All machines have the clock of the recording host. */
  sharesClock: z.literal(true).exactOptional(),
});
/** The first record. */
export type HeaderRecord = Of<typeof HEADER>;

const OPERATION = z.object({
  kind: z.literal('op'),
  series: z.string(),
  /** Number of the client. After `info` it continues under a new number. */
  process: z.number(),
  /** write, read: a register, with each value written once. add: an element of a set. ask: a request without data. */
  name: z.enum(['write', 'read', 'add', 'ask']),
  key: z.string().exactOptional(),
  /** null: a read found nothing. */
  value: z.string().nullable().exactOptional(),
  invoke: TIME,
  complete: TIME,
  type: TYPE,
  /** resourceVersion, or etcd's mod_revision. */
  revision: z.number().exactOptional(),
  error: z.string().exactOptional(),
});
/** Written when the operation has ended. */
export type OperationRecord = Of<typeof OPERATION>;
export type OperationName = OperationRecord['name'];

const WATCH = z.object({
  kind: z.literal('watch'),
  series: z.string(),
  t: TIME,
  /**
   * listed: it started over; all up to `revision` is known. opened: it continues from `revision`. bookmark: all up to
   * `revision` was delivered.
   */
  event: z.enum(['listed', 'opened', 'put', 'delete', 'bookmark', 'ended']),
  key: z.string().exactOptional(),
  value: z.string().exactOptional(),
  revision: z.number().exactOptional(),
  error: z.string().exactOptional(),
});
export type WatchRecord = Of<typeof WATCH>;

const STATE = z.object({
  kind: z.literal('state'),
  t: TIME,
  /**
   * vip: a machine has it, `yes` or `no`. etcd-leader: the leader as a member sees it, or ''. backend:
   * `balancer/server` is `up` or `down`. node: `Ready`, `NotReady`, `Unknown`. pods: how many are ready on a node.
   * lease: a LeaseValue.
   */
  what: z.enum(['vip', 'etcd-leader', 'backend', 'node', 'pods', 'lease']),
  subject: z.string(),
  value: z.string(),
  /** Of etcd-leader: the Raft term of the last entry that the member had applied. */
  term: z.number().exactOptional(),
});
/** Written at the start and whenever the value changes. */
export type StateRecord = Of<typeof STATE>;

const LEASE = z.object({
  /** Empty: released. */
  holder: z.string(),
  durationSeconds: z.number(),
  /** Since the Unix epoch, by the clock of the holder. */
  acquireMs: z.number(),
  renewMs: z.number(),
  transitions: z.number(),
});
export type LeaseValue = Of<typeof LEASE>;

/** The Lease in a state record. Throws DRILL_HISTORY_INVALID. */
export function leaseOf({ subject, t, value }: StateRecord): LeaseValue {
  try {
    return LEASE.parse(JSON.parse(value));
  } catch (cause) {
    throw new QuorateError('DRILL_HISTORY_INVALID', `lease ${subject} at ${t} ms is not a LeaseValue`, { cause });
  }
}

const FAULT = z.object({
  kind: z.literal('fault'),
  t: TIME,
  /** Ends with the number of the fault in its scenario, from 1. */
  id: z.string(),
  fault: z.string(),
  targets: z.array(z.string()),
  phase: z.enum(['injecting', 'injected', 'healing', 'healed']),
  title: z.string(),
});
export type FaultRecord = Of<typeof FAULT>;

const MARK = z.object({
  kind: z.literal('mark'),
  t: TIME,
  /** steady: the cluster was healthy and the probes had settled. healthy: it is healthy again. */
  mark: z.enum(['steady', 'probing-ended', 'healthy']),
});

const FINAL = z.object({ kind: z.literal('final'), t: TIME, key: z.string(), present: z.array(z.string()) });
/** What was there at the end: the elements of a set, or the value of a register. */
export type FinalRecord = Of<typeof FINAL>;

const REPLICA = z.object({
  kind: z.literal('replica'),
  t: TIME,
  member: z.string(),
  /** 64 bits, so they are strings. */
  revision: z.string(),
  hash: z.string(),
  compactRevision: z.string(),
});
/** The hash of all data of an etcd member at the end (HashKV). */
export type ReplicaRecord = Of<typeof REPLICA>;

const COST = z.object({
  kind: z.literal('cost'),
  t: TIME,
  /** Fraction of one core since the last record. */
  cpu: z.number(),
  /** The worst timer lag since the last record: timestamps can be off by this much. */
  lagMs: z.number(),
  rssBytes: z.number(),
  /** Idle time of all CPUs of this host, 0 to 1. */
  hostIdle: z.number().exactOptional(),
});

/** One line of a history. Unknown fields are ignored. */
export const RECORD_SCHEMA = z.discriminatedUnion('kind', [
  HEADER,
  OPERATION,
  WATCH,
  STATE,
  FAULT,
  MARK,
  FINAL,
  REPLICA,
  COST,
]);
export type HistoryRecord = Of<typeof RECORD_SCHEMA>;

/** A whole history, grouped by record kind and sorted by time. */
export interface History {
  readonly header: HeaderRecord;
  readonly operations: readonly OperationRecord[];
  readonly watch: readonly WatchRecord[];
  readonly states: readonly StateRecord[];
  readonly faults: readonly FaultRecord[];
  readonly marks: readonly Of<typeof MARK>[];
  readonly finals: readonly FinalRecord[];
  readonly replicas: readonly ReplicaRecord[];
  readonly costs: readonly Of<typeof COST>[];
  /** The last line was cut off, because the recorder was killed or the disk was full. */
  readonly truncated?: true;
}
