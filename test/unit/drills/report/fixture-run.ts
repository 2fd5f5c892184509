// Repetitions as drills judge them, made by hand and always the same.
import type { OperationType } from '../../../../src/drills/history/history.ts';
import type {
  ChangeMark,
  DrillRunReport,
  ExpectationResult,
  FaultSpan,
  MetricQuery,
  OutageWindow,
  SeriesTimeline,
} from '../../../../src/drills/judging/report-model.ts';
import { type CheckResult, unitOf, worstVerdict } from '../../../../src/drills/judging/report-model.ts';
import type { Expectation, Family, Profile } from '../../../../src/drills/scenarios/scenario.ts';

/** Numbers between 0 and 1 that are the same in every run (mulberry32). */
export function randomOf(seed: number): () => number {
  let state = seed;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 4294967296;
  };
}

/** What a scenario of the fixture is made of. */
export interface Recipe {
  readonly name: string;
  readonly title: string;
  readonly family: Family;
  readonly description: string;
  readonly proves: readonly string[];
  /** Of the fault; healAfterMs absent: it heals itself. */
  readonly fault: {
    readonly name: string;
    readonly title: string;
    readonly target: string;
    readonly healAfterMs?: number;
  };
  /** About how long clients wait, milliseconds. */
  readonly outageMs: Readonly<Record<Profile, number>>;
  readonly limitMs: Readonly<Record<Profile, number>>;
  readonly repetitions: number;
  readonly durationMs?: number;
  readonly slots?: number;
  /** Changes a repetition after it was made. */
  readonly spoil?: (run: DrillRunReport) => DrillRunReport;
}

const FAULT_AT = 10_400;

const SERIES: readonly Pick<SeriesTimeline, 'name' | 'title' | 'connection' | 'machine' | 'intervalMs'>[] = [
  { name: 'api-write-new', title: 'write through the VIP, new connection', connection: 'new', intervalMs: 100 },
  { name: 'api-write-reused', title: 'write through the VIP, kept connection', connection: 'reused', intervalMs: 100 },
  { name: 'api-read-new', title: 'read through the VIP, new connection', connection: 'new', intervalMs: 100 },
  { name: 'api-watch', title: 'watch through the VIP', connection: 'stream', intervalMs: 250 },
  {
    name: 'server-read-cp1',
    title: 'read from the API server of cp1',
    connection: 'new',
    machine: 'cp1',
    intervalMs: 100,
  },
  {
    name: 'server-read-cp2',
    title: 'read from the API server of cp2',
    connection: 'new',
    machine: 'cp2',
    intervalMs: 100,
  },
  {
    name: 'server-read-cp3',
    title: 'read from the API server of cp3',
    connection: 'new',
    machine: 'cp3',
    intervalMs: 100,
  },
  { name: 'etcd-write-cp1', title: 'write to etcd on cp1', connection: 'reused', machine: 'cp1', intervalMs: 50 },
  { name: 'nodeport-new', title: 'page of the workload, new connection', connection: 'new', intervalMs: 50 },
];

const EXPECTS: readonly (readonly [string, MetricQuery])[] = [
  ['new connections through the VIP are served again', { name: 'back', series: 'api-write-new', from: 'healing' }],
  ['kept connections are served again', { name: 'outage', series: 'api-write-reused' }],
  ['no write is acknowledged without a quorum', { name: 'acknowledged', series: 'api-write-new' }],
];

/** A series that did not work from the fault on, for so long. */
function seriesOf(
  info: (typeof SERIES)[number],
  outageMs: number,
  { durationMs, slots: many, random }: { durationMs: number; slots: number; random: () => number },
): SeriesTimeline {
  const from = FAULT_AT - random() * info.intervalMs;
  const to = from + outageMs;
  const failed = outageMs === 0 ? 0 : Math.max(1, Math.round(outageMs / info.intervalMs / 2));
  const outages: OutageWindow[] =
    outageMs === 0
      ? []
      : [
          {
            fromMs: from,
            toMs: to,
            failed,
            errors: [`${failed} × connect ECONNREFUSED 10.88.0.10:6443`, '1 × no answer in 1000 ms'],
          },
        ];
  const slots = Array.from({ length: many }, (_, at): OperationType | null => {
    const t = ((at + 0.5) / many) * durationMs;
    if (t < 400) return null;
    if (outageMs === 0 || t < from || t > to) return 'ok';
    return t - from < outageMs * 0.35 && info.connection !== 'new' ? 'info' : 'fail';
  });
  const operations = Math.round(durationMs / info.intervalMs);
  const measured = { p50Ms: 4 + random() * 4, p99Ms: 20 + random() * 60, outageMs: Math.max(outageMs, 90), outages };
  if (info.connection !== 'stream') return { ...info, ...measured, operations, failed, slots };
  return { ...info, ...measured, operations: 0, failed: 0, slots: slots.map(() => null) };
}

function changesOf({ target, healAfterMs }: Recipe['fault'], outageMs: number, endMs: number): ChangeMark[] {
  const others = ['cp1', 'cp2', 'cp3'].filter((name) => name !== target);
  const [next = 'cp1'] = others;
  const back = Math.min(endMs - 1000, FAULT_AT + (healAfterMs ?? 4000) + 2500);
  const at = (t: number, what: ChangeMark['what'], subject: string, value: string): ChangeMark => ({
    t,
    what,
    subject,
    value,
  });
  return [
    ...['cp1', 'cp2', 'cp3'].flatMap((asked) => [
      at(0, 'etcd-leader', asked, target),
      at(0, 'vip', asked, asked === target ? 'yes' : 'no'),
      at(0, 'backend', `cp1/${asked}`, 'up'),
      at(0, 'node', asked, 'Ready'),
    ]),
    at(0, 'lease', 'kube-scheduler', next),
    at(
      0,
      'lease',
      'kube-controller-manager',
      JSON.stringify({ holder: `${target}_6f1c2a`, durationSeconds: 15, acquireMs: 1, renewMs: 2, transitions: 3 }),
    ),
    at(FAULT_AT + 120, 'etcd-leader', target, ''),
    ...others.map((asked, index) => at(FAULT_AT + outageMs * 0.4 + index * 40, 'etcd-leader', asked, next)),
    at(FAULT_AT + 60, 'vip', target, 'no'),
    at(FAULT_AT + outageMs * 0.5, 'vip', next, 'yes'),
    at(FAULT_AT + 700, 'backend', `cp1/${target}`, 'down'),
    at(
      FAULT_AT + outageMs * 3 + 500,
      'lease',
      'kube-controller-manager',
      JSON.stringify({ holder: `${next}_99ab01`, durationSeconds: 15, acquireMs: 1, renewMs: 2, transitions: 4 }),
    ),
    at(back, 'backend', `cp1/${target}`, 'up'),
    at(back + 200, 'etcd-leader', target, next),
  ].sort((a, b) => a.t - b.t);
}

/** A repetition of a recipe. */
export function runOf(recipe: Recipe, profile: Profile, repetition: number): DrillRunReport {
  const random = randomOf(repetition * 101 + recipe.name.length * 7 + (profile === 'fast' ? 1 : 0));
  const { fault, durationMs = 45_000, slots = 400 } = recipe;
  const outageMs = recipe.outageMs[profile] * (0.75 + random() * 0.5);
  const shape = { durationMs, slots, random };
  const series = SERIES.map((info) => {
    if (info.machine !== undefined)
      return seriesOf(info, info.machine === fault.target ? (fault.healAfterMs ?? 3000) + 1500 : 0, shape);
    if (info.name === 'nodeport-new') return seriesOf(info, 0, shape);
    return seriesOf(info, outageMs * (info.connection === 'new' ? 1 : 1.15), shape);
  });
  const expectations = EXPECTS.map(([title, metric]): ExpectationResult => {
    const value = metric.name === 'acknowledged' ? 0 : metric.name === 'outage' ? outageMs * 1.15 : outageMs;
    const atMost = metric.name === 'acknowledged' ? 0 : recipe.limitMs[profile];
    const expectation: Expectation = { title, metric, atMost, source: 'issue' };
    return {
      expectation,
      atMost,
      measurement: { metric, unit: unitOf(metric), value },
      verdict: value <= atMost ? 'pass' : 'fail',
    };
  });
  const checks: CheckResult[] = [
    {
      check: 'lost-writes',
      verdict: 'pass',
      detail: '1,421 acknowledged writes, all there',
      counts: { acknowledged: 1421, lost: 0, uncertain: 3 },
    },
    { check: 'registers', verdict: 'pass', detail: '12 registers, all linearizable', counts: { registers: 12 } },
    { check: 'watch', verdict: 'pass', detail: '840 events, none missing, none out of order', counts: { events: 840 } },
    {
      check: 'leases',
      verdict: 'pass',
      detail: '2 leases, 6 handovers; none was taken before its time',
      counts: { holders: 2 },
    },
  ];
  const run: DrillRunReport = {
    run: `2026-10-05T12-00-00-${recipe.name}-${profile}-${repetition}`,
    scenario: recipe.name,
    repetition,
    seed: 4200 + repetition,
    cluster: 'demo',
    profile,
    startedAt: '2026-10-05T12:00:00.000Z',
    durationMs,
    verdict: worstVerdict(expectations.map(({ verdict }) => verdict)),
    faults: [spanOf(fault)],
    checks,
    expectations,
    series,
    changes: changesOf(fault, outageMs, durationMs),
    cost: { cpu: 0.18, lagMs: 6.2, rssBytes: 140_000_000 },
  };
  return recipe.spoil?.(run) ?? run;
}

function spanOf({ name, title, target, healAfterMs }: Recipe['fault']): FaultSpan {
  const span = {
    id: `1-${name}`,
    fault: name,
    title,
    targets: [target],
    injectingMs: FAULT_AT - 350,
    injectedMs: FAULT_AT,
  };
  if (healAfterMs === undefined) return span;
  return { ...span, healingMs: FAULT_AT + healAfterMs, healedMs: FAULT_AT + healAfterMs + 1400 };
}
