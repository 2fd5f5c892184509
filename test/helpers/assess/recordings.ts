// Builds recorded clusters for tests of the model.
import type { Findings, Impact, Scenario } from '../../../src/assess/findings.ts';
import type { Kind, Kinds, Labels, RecordedNode, RecordedPod, Recording } from '../../../src/assess/recording.ts';

export const ZONE = 'topology.kubernetes.io/zone';
export const HOSTNAME = 'kubernetes.io/hostname';
export const GIB = 2 ** 30;
export const NOW = '2026-06-01T00:00:00Z';
export const CONTROL_PLANE = 'node-role.kubernetes.io/control-plane';

/** What the DefaultTolerationSeconds admission plugin adds. */
export const DEFAULT_TOLERATIONS = ['not-ready', 'unreachable'].map((name) => ({
  key: `node.kubernetes.io/${name}`,
  operator: 'Exists',
  effect: 'NoExecute',
  tolerationSeconds: 300,
}));

const KINDS = `nodes pods namespaces deployments replicaSets statefulSets daemonSets cronJobs services endpointSlices
  ingresses routes claims volumes csiDrivers budgets webhooks configMaps autoscalers quotas gateways`.split(
  /\s+/,
) as Kind[];

export interface AppOptions extends Partial<RecordedPod> {
  readonly kind?: string;
  /** Default: a Service with the name of the workload. */
  readonly service?: false;
}

/** A cluster in which every kind was seen. */
export class Builder {
  readonly recording: Recording = {
    version: 1,
    revision: 2,
    recordedAt: NOW,
    serverVersion: 'v1.37.3',
    objects: Object.fromEntries(KINDS.map((kind) => [kind, { seen: true, items: [] }])),
  };

  items<K extends Kind>(kind: K): Kinds[K][] {
    const listed = this.recording.objects[kind];
    if (!listed?.seen) throw new Error(`${kind} are hidden`);
    return listed.items;
  }

  add<K extends Kind>(kind: K, ...items: Kinds[K][]): this {
    this.items(kind).push(...items);
    return this;
  }

  forbid(...kinds: Kind[]): this {
    for (const kind of kinds)
      Object.assign(this.recording.objects, { [kind]: { seen: false, why: 'forbidden', detail: `list ${kind}` } });
    return this;
  }

  /** The nth node has the address 10.0.0.n. */
  node(name: string, zone?: string, { labels, ...rest }: Partial<RecordedNode> = {}): this {
    const number = this.items('nodes').length + 1;
    return this.add('nodes', {
      name,
      labels: { [HOSTNAME]: name, ...(zone && { [ZONE]: zone }), ...labels },
      ready: true,
      allocatable: { cpu: 4000, memory: 8 * GIB, pods: 110 },
      addresses: [`10.0.${number >> 8}.${number & 255}`, name],
      ...rest,
    });
  }

  staticPod(component: string, node: string, rest: Partial<RecordedPod> = {}): this {
    return this.add('pods', {
      namespace: 'kube-system',
      name: `${component}-${node}`,
      labels: { component, tier: 'control-plane' },
      node,
      ready: true,
      owner: { kind: 'Node', name: node },
      hostNetwork: true,
      priority: 2_000_001_000,
      tolerations: [{ operator: 'Exists', effect: 'NoExecute' }],
      ...rest,
    });
  }

  /** As kubeadm builds it, with stacked etcd. */
  controlPlane(name: string, zone?: string, flags: Record<string, Record<string, string>> = {}): this {
    this.node(name, zone, { labels: { [CONTROL_PLANE]: '' }, taints: [{ key: CONTROL_PLANE, effect: 'NoSchedule' }] });
    for (const component of ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'])
      this.staticPod(component, name, { flags: flags[component] ?? {} });
    return this;
  }

  /** A workload with one pod on each of `nodes`, and its Service. */
  app(name: string, nodes: readonly string[], { kind = 'Deployment', service, ...pod }: AppOptions = {}): this {
    const { namespace = 'shop', labels: own = { app: name } } = pod;
    const isDeployment = kind === 'Deployment';
    const owner = isDeployment ? { kind: 'ReplicaSet', name: `${name}-abc` } : { kind, name };
    const labels = isDeployment ? { ...own, 'pod-template-hash': 'abc' } : own;
    const tolerations = kind === 'DaemonSet' ? [{ operator: 'Exists' }] : DEFAULT_TOLERATIONS;
    for (const [index, node] of nodes.entries()) {
      const identity = kind === 'Pod' ? { name } : { name: `${name}-${index}`, owner };
      const ordinal: Labels = kind === 'StatefulSet' ? { 'apps.kubernetes.io/pod-index': `${index}` } : {};
      this.add('pods', {
        namespace,
        ...identity,
        node,
        ready: true,
        tolerations,
        ...pod,
        labels: { ...labels, ...ordinal },
      });
    }
    const workload = { namespace, name, replicas: nodes.length, selector: { matchLabels: own } };
    if (isDeployment)
      this.add('deployments', workload).add('replicaSets', { ...workload, name: owner.name, owner: { kind, name } });
    if (kind === 'StatefulSet') this.add('statefulSets', workload);
    return service === false ? this : this.add('services', { namespace, name, selector: own });
  }

  /** A bound claim in the namespace `shop`. */
  volume(name: string, volume: Partial<Kinds['volumes']> = {}): this {
    this.add('claims', { namespace: 'shop', name, volume: name });
    return this.add('volumes', { name, source: 'csi', driver: 'disk', accessModes: ['ReadWriteOnce'], ...volume });
  }
}

/** Three control planes (10.0.0.1 to 3) and the workers w1 to w3, each in one of the zones a, b and c. */
export function threeZones(): Builder {
  const builder = new Builder();
  for (const [index, zone] of ['a', 'b', 'c'].entries()) builder.controlPlane(`cp${index + 1}`, zone);
  for (const [index, zone] of ['a', 'b', 'c'].entries()) builder.node(`w${index + 1}`, zone);
  return builder;
}

export function inDomain(key: string, ...values: string[]): NonNullable<RecordedPod['nodeAffinity']> {
  return [{ matchExpressions: [{ key, operator: 'In', values }] }];
}

export function scenarioFor({ scenarios }: Findings, kind: Scenario['kind'], name?: string): Scenario {
  const found = scenarios.find((one) => one.kind === kind && (name === undefined || one.names.includes(name)));
  if (found === undefined) throw new Error(`no scenario for ${kind} ${name}`);
  return found;
}

export function impactOn({ impacts }: Scenario, name: string): Impact | undefined {
  return impacts.find(({ subject }) => subject.name === name);
}

/** Each impact as `NAME OUTCOME CAUSE`. */
export function lines({ impacts }: Scenario): string[] {
  return impacts.map(
    ({ subject, outcome, cause, blocksDrain }) => `${subject.name} ${blocksDrain ? 'blocks' : outcome} ${cause}`,
  );
}
