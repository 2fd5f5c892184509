// Finds out from flows who was blocked, by which rule, and how often.

import type { BlockedConnection, FlowSide } from './blocked-text.ts';
import { totalBlocked } from './blocked-text.ts';
import { type FlowEndpoint, type FlowPolicy, type FlowRecord, parseRecord, withoutCluster } from './flow.ts';
import type { IsolatingPolicy } from './isolation.ts';

/**
 * Filters of `hubble observe`. A policy drop gives two events: the verdict, which names the policy, and the drop, which
 * does not. Also hides the IPv6 router solicitations that every pod sends.
 */
export const BLOCKED_FILTERS: readonly string[] = [
  ...['--verdict', 'DROPPED'],
  ...[
    '--not',
    '--type',
    'drop',
    '--not',
    '--drop-reason-desc',
    'POLICY_DENIED',
    '--not',
    '--drop-reason-desc',
    'POLICY_DENY',
    '--not',
    '--drop-reason-desc',
    'UNSUPPORTED_L3_PROTOCOL',
  ],
];

const ENDPOINT = ['namespace', 'labels', 'pod_name', 'workloads'];

/** The flow fields that are read here, about a fifth of each flow's size. */
export const BLOCKED_FIELDS: readonly string[] = [
  '--field-mask',
  [
    ...['time', 'node_name', 'Type', 'verdict', 'drop_reason_desc', 'traffic_direction', 'IP', 'l4'],
    ...['source', 'destination'].flatMap((end) => ENDPOINT.map((field) => `${end}.${field}`)),
    ...['source_names', 'destination_names', 'ingress_denied_by', 'egress_denied_by'],
  ].join(','),
];

export const BLOCKED_WINDOW_MINUTES = 10;
const MINUTE_MS = 60_000;
/** A port scan would fill the memory, so the oldest rows are evicted. */
const MAX_ROWS = 500;

interface Row {
  readonly record: FlowRecord;
  readonly nodes: Set<string>;
  /** Packets by minute since the epoch. */
  readonly minutes: Map<number, number>;
  lastMs: number;
}

export class BlockedConnections {
  /** Ordered by latest packet, the newest last. */
  #rows = new Map<string, Row>();

  /** `line`: as `hubble observe -o json` prints it. */
  add(line: string): void {
    const record = parseRecord(line);
    const { flow, time = '', node_name: node = '' } = record ?? {};
    if (record === undefined || flow?.IP === undefined) return;
    const key = JSON.stringify([...endsOf(record), portOf(record), flow.traffic_direction, flow.drop_reason_desc]);
    const row = this.#rows.get(key) ?? { record, nodes: new Set(), minutes: new Map(), lastMs: 0 };
    const atMs = Date.parse(time);
    const minute = Math.floor(atMs / MINUTE_MS);
    row.minutes.set(minute, (row.minutes.get(minute) ?? 0) + 1);
    row.nodes.add(withoutCluster(node));
    row.lastMs = Math.max(row.lastMs, atMs);
    this.#rows.delete(key);
    this.#rows.set(key, row);
    const [oldest] = this.#rows.keys();
    if (this.#rows.size > MAX_ROWS && oldest !== undefined) this.#rows.delete(oldest);
  }

  /** The most frequent ones first. */
  list(nowMs: number, policies: readonly IsolatingPolicy[] = []): readonly BlockedConnection[] {
    const newest = Math.floor(nowMs / MINUTE_MS);
    for (const [key, row] of this.#rows)
      if (row.lastMs < nowMs - BLOCKED_WINDOW_MINUTES * MINUTE_MS) this.#rows.delete(key);
    return [...this.#rows.values()]
      .map(({ record, nodes, minutes, lastMs }): BlockedConnection => {
        const [from, to] = endsOf(record);
        const perMinute = Array.from(
          { length: BLOCKED_WINDOW_MINUTES },
          (_, index) => minutes.get(newest - BLOCKED_WINDOW_MINUTES + 1 + index) ?? 0,
        );
        const cause = causeOf(record, policies);
        return { from, to, port: portOf(record), ...cause, nodes: [...nodes].sort(), perMinute, lastMs };
      })
      .sort((a, b) => totalBlocked(b) - totalBlocked(a) || b.lastMs - a.lastMs);
  }
}

function endsOf({ flow }: FlowRecord): readonly [from: string, to: string] {
  return [
    nameOf(flow?.source, flow?.source_names, flow?.IP?.source),
    nameOf(flow?.destination, flow?.destination_names, flow?.IP?.destination),
  ];
}

/** Names pods by their workload, because pod names change. */
function nameOf(endpoint: FlowEndpoint = {}, names: readonly string[] = [], address = ''): string {
  const { namespace, pod_name: pod, workloads = [], labels = [] } = endpoint;
  if (namespace !== undefined && pod !== undefined) return `${namespace}/${workloads[0]?.name ?? pod}`;
  const reserved = labels.find((label) => label.startsWith('reserved:') && label !== 'reserved:world');
  return names[0] ?? reserved?.slice('reserved:'.length) ?? address;
}

function portOf({ flow }: FlowRecord): string {
  const [[protocol, fields] = ['', undefined]] = Object.entries(flow?.l4 ?? {});
  const port = fields?.destination_port;
  return port === undefined ? protocol : `${port}/${protocol}`;
}

const SIDES: Readonly<Record<string, FlowSide>> = { INGRESS: 'ingress', EGRESS: 'egress' };

function causeOf(
  { flow }: FlowRecord,
  policies: readonly IsolatingPolicy[],
): Pick<BlockedConnection, 'side' | 'why' | 'policies' | 'reason'> {
  if (flow?.Type === 'L7') return { why: 'dropped', policies: [], reason: 'denied by an HTTP or DNS rule' };
  const reason = flow?.drop_reason_desc ?? '';
  const side = SIDES[flow?.traffic_direction ?? ''];
  if (side === undefined || !reason.startsWith('POLICY_DEN')) {
    return { why: 'dropped', policies: [], reason: reason.toLowerCase().replaceAll('_', ' ') };
  }
  const denied = (side === 'ingress' ? flow?.ingress_denied_by : flow?.egress_denied_by) ?? [];
  if (denied.length > 0) return { side, why: 'denied', policies: unique(denied.map(policyName)) };
  const { namespace = '', labels = [] } = (side === 'ingress' ? flow?.destination : flow?.source) ?? {};
  const own = Object.fromEntries(labels.map((label) => pairOf(label.replace(/^k8s:/, ''))));
  const closing = policies.filter(({ closes, selects }) => closes.includes(side) && selects(namespace, own));
  return { side, why: 'closed', policies: unique(closing.map(({ name }) => name)) };
}

function policyName({ name = '', namespace }: FlowPolicy): string {
  return namespace ? `${namespace}/${name}` : name;
}

function pairOf(label: string): [string, string] {
  const at = label.indexOf('=');
  return at < 0 ? [label, ''] : [label.slice(0, at), label.slice(at + 1)];
}

const unique = (names: readonly string[]) => [...new Set(names)].sort();
