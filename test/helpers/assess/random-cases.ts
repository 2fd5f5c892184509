// Small random clusters with one failure each, tight enough that placement often fails. No two cases share a node.
import type { Scenario } from '../../../src/assess/findings.ts';
import { assessLoss } from '../../../src/assess/model/index.ts';
import type { PodAffinityTerm, RecordedPod, Recording, SpreadConstraint } from '../../../src/assess/recording.ts';
import { assessDrains } from './drains.ts';
import { type AppOptions, Builder, DEFAULT_TOLERATIONS, GIB, HOSTNAME, inDomain, ZONE } from './recordings.ts';

export interface Case {
  readonly id: string;
  readonly builder: Builder;
  readonly kind: 'loss' | 'drain';
  readonly nodes: readonly string[];
  /** The pods that are evicted and replaced. */
  readonly evicted: readonly RecordedPod[];
  readonly random: Random;
}

export class Random {
  private state: number;

  constructor(seed: number) {
    this.state = seed;
  }

  /** From 0 up to, and without, `limit`. */
  below(limit: number): number {
    this.state = (this.state + 0x9e3779b9) | 0;
    let bits = Math.imul(this.state ^ (this.state >>> 16), 0x85ebca6b);
    bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
    return ((bits ^ (bits >>> 16)) >>> 0) % limit;
  }

  chance(percent: number): boolean {
    return this.below(100) < percent;
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T;
  }
}

interface Setting {
  readonly id: string;
  readonly random: Random;
  readonly apps: readonly string[];
  readonly zones: readonly string[];
  readonly hasPriorities: boolean;
}

function addNodes(builder: Builder, { id, random, zones }: Setting): void {
  for (let index = 0, nodes = 3 + random.below(4); index < nodes; index++) {
    const name = `${id}-n${index}`;
    const zone = random.chance(5) ? undefined : (zones[index] ?? random.pick(zones));
    builder.node(name, zone, {
      // A spread constraint that ignores node affinity needs keys that the nodes of other cases lack.
      labels: {
        case: id,
        disk: random.pick(['ssd', 'ssd', 'hdd']),
        [`${id}-host`]: name,
        ...(zone && { [`${id}-zone`]: zone }),
      },
      allocatable: {
        cpu: random.pick([2000, 3000, 4000]),
        memory: random.pick([4, 8]) * GIB,
        pods: random.pick([4, 110, 110]),
        ...(random.chance(50) && { 'example.com/gpu': 2 }),
      },
      ...(random.chance(12) && {
        taints: [{ key: 'team', value: 'a', effect: random.pick(['NoSchedule', 'PreferNoSchedule']) }],
      }),
      ...(random.chance(4) && { unschedulable: true }),
    });
  }
}

function randomTerm({ id, random, apps }: Setting, app: string, ownPercent: number): PodAffinityTerm {
  const values = random.chance(ownPercent)
    ? [app]
    : [...new Set([random.pick(apps), ...(random.chance(20) ? [random.pick(apps)] : [])])];
  return {
    topologyKey: random.pick([HOSTNAME, HOSTNAME, ZONE]),
    labelSelector: { matchExpressions: [{ key: 'app', operator: 'In', values }] },
    ...(random.chance(25) && { namespaceSelector: { matchLabels: { case: id } } }),
  };
}

function randomSpread({ id, random }: Setting, app: string, key: 'zone' | 'host'): SpreadConstraint {
  const ignoresAffinity = random.chance(15);
  return {
    maxSkew: random.pick([1, 1, 2]),
    topologyKey: ignoresAffinity ? `${id}-${key}` : key === 'zone' ? ZONE : HOSTNAME,
    whenUnsatisfiable: random.chance(90) ? 'DoNotSchedule' : 'ScheduleAnyway',
    labelSelector: { matchLabels: random.chance(75) ? { app } : { tier: random.pick(['x', 'y']) } },
    ...(ignoresAffinity && { nodeAffinityPolicy: 'Ignore' }),
    ...(random.chance(55) && { nodeTaintsPolicy: 'Honor' }),
  };
}

function randomPod(setting: Setting, app: string): AppOptions {
  const { id, random, zones, hasPriorities } = setting;
  const keys = random.pick([['zone'], ['host'], ['zone'], ['host'], ['zone', 'host']] as const);
  const spread = keys.map((key) => randomSpread(setting, app, key));
  for (const one of spread) if (one.whenUnsatisfiable === 'DoNotSchedule' && random.chance(10)) one.minDomains = 3;
  const forever = [{ operator: 'Exists', effect: 'NoExecute' }];
  return {
    namespace: `${id}-${random.chance(80) ? 'a' : 'b'}`,
    labels: { app, tier: random.pick(['x', 'y']) },
    requests: {
      cpu: random.pick([0, 100, 250, 500, 1000, 1500]),
      memory: random.pick([0, 0.25, 1, 2]) * GIB,
      ...(random.chance(8) && { 'example.com/gpu': 1 }),
    },
    nodeSelector: { case: id, ...(random.chance(15) && { disk: 'ssd' }) },
    tolerations: [
      ...(random.chance(6) ? forever : DEFAULT_TOLERATIONS),
      ...(random.chance(30) ? [{ key: 'team', value: 'a' }] : []),
    ],
    ...(random.chance(12) && {
      nodeAffinity: [
        { matchExpressions: [{ key: ZONE, operator: random.pick(['In', 'NotIn']), values: [random.pick(zones)] }] },
      ],
    }),
    ...(random.chance(12) && {
      hostPorts: [
        {
          port: random.pick([80, 443]),
          protocol: random.pick(['TCP', 'TCP', 'UDP']),
          ...(random.chance(30) && { hostIP: random.pick(['127.0.0.1', '127.0.0.2']) }),
        },
      ],
    }),
    ...(random.chance(25) && { podAntiAffinity: [randomTerm(setting, app, 65)] }),
    ...(random.chance(14) && {
      podAffinity: Array.from({ length: random.chance(15) ? 2 : 1 }, () => randomTerm(setting, app, 20)),
    }),
    ...(random.chance(35) && { spread }),
    ...(hasPriorities && random.chance(50) && { priority: random.pick([10, 20]) }),
  };
}

function addVolume(
  builder: Builder,
  { id, random, zones }: Setting,
  app: string,
  { namespace = '' }: AppOptions,
): string {
  const name = `${id}-${app}`;
  const nodes = builder.items('nodes').filter(() => random.chance(60));
  const place = random.pick([
    { nodeAffinity: inDomain(HOSTNAME, `${id}-n0`, ...nodes.map((node) => node.name)) },
    { nodeAffinity: inDomain(ZONE, random.pick(zones)) },
    { labels: { [ZONE]: [...new Set([random.pick(zones), random.pick(zones)])].join('__') } },
  ]);
  builder
    .add('claims', { namespace, name, volume: name })
    .add('volumes', { name, source: 'nfs', accessModes: ['ReadWriteMany'], ...place });
  return name;
}

/** Running pods fit their nodes. Their other constraints count only during scheduling, so they may be violated. */
function homes(builder: Builder, random: Random, { requests = {} }: AppOptions, replicas: number): string[] {
  const chosen: string[] = [];
  const nodes = builder.items('nodes');
  const start = random.below(nodes.length);
  const isSpread = random.chance(65);
  for (let index = 0; index < replicas; index++) {
    const { name, allocatable } = isSpread
      ? (nodes[(start + index) % nodes.length] ?? random.pick(nodes))
      : random.pick(nodes);
    const there = [
      ...builder
        .items('pods')
        .filter(({ node }) => node === name)
        .map((pod) => pod.requests),
      ...chosen.filter((one) => one === name).map(() => requests),
      requests,
    ];
    const used = (resource: string) =>
      resource === 'pods' ? there.length : there.reduce((sum, one) => sum + (one?.[resource] ?? 0), 0);
    if (['pods', ...Object.keys(requests)].every((resource) => used(resource) <= (allocatable[resource] ?? 0)))
      chosen.push(name);
  }
  return chosen;
}

export function randomCase(seed: number, { priorities = true } = {}): Case {
  const random = new Random(seed * 7919);
  const id = `c${seed}`;
  const apps = Array.from({ length: 3 + random.below(5) }, (_, index) => `app${index}`);
  const zones = ['a', 'b', 'c'].slice(0, 2 + random.below(2)).map((zone) => `${id}-${zone}`);
  const setting = { id, random, apps, zones, hasPriorities: random.chance(20) && priorities };
  const builder = new Builder();
  addNodes(builder, setting);
  // A controller adds this taint to a cordoned node. Some cases are recorded before it has done so.
  for (const node of builder.items('nodes').filter(({ unschedulable }) => unschedulable && seed % 4 === 0))
    node.taints = [...(node.taints ?? []), { key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' }];
  for (const suffix of ['a', 'b']) builder.add('namespaces', { name: `${id}-${suffix}`, labels: { case: id } });
  for (const app of apps) {
    const pod = randomPod(setting, app);
    const claims = random.chance(10) ? { claims: [addVolume(builder, setting, app, pod)] } : {};
    builder.app(app, homes(builder, random, pod, random.pick([1, 1, 2, 2, 3, 4, 6])), {
      ...pod,
      ...claims,
      service: false,
    });
  }
  const all = builder.items('nodes');
  const busy = builder.items('pods').length > 0 ? random.pick(builder.items('pods')).node : undefined;
  const first = all.find(({ name }) => name === busy) ?? random.pick(all);
  const failure = random.pick(['node', 'node', 'zone', 'drain'] as const);
  const lost =
    failure === 'zone' && first.labels[ZONE]
      ? all.filter(({ labels }) => labels[ZONE] === first.labels[ZONE])
      : [first];
  const nodes = lost.length === all.length ? [first.name] : lost.map(({ name }) => name);
  const leaves = ({ tolerations }: RecordedPod) =>
    failure === 'drain' || tolerations?.[0]?.tolerationSeconds !== undefined;
  const evicted = builder.items('pods').filter((pod) => nodes.includes(pod.node ?? '') && leaves(pod));
  return { id, builder, kind: failure === 'drain' ? 'drain' : 'loss', nodes, evicted, random };
}

export type Verdict = 'all' | 'some' | 'maybe' | 'none';

/** What the findings tell a user about the evicted pods of each workload. */
export function verdicts({ kind, nodes, evicted }: Case, recording: Recording): Map<string, Verdict> {
  const [scenario] =
    kind === 'drain' ? assessDrains(recording, nodes) : assessLoss(recording, { nodes: [...nodes] }).scenarios;
  const verdictOf = (impact: Scenario['impacts'][number] | undefined): Verdict => {
    if (impact === undefined) return 'all';
    if (impact.why.includes('only some of them')) return 'some';
    if (impact.outcome === 'returns') return 'all';
    return impact.outcome === 'stays-down' || /do(es)? not return/.test(impact.why) ? 'none' : 'maybe';
  };
  const apps = new Set(evicted.map(({ labels }) => labels.app ?? ''));
  return new Map(
    [...apps].map((app) => [app, verdictOf(scenario?.impacts.find(({ subject }) => subject.name === app))]),
  );
}
