// Users' workloads, with their controllers and a scheduler. Pods start and end by Date.now(), so use skipPauses.
import type { V1OwnerReference, V1Pod } from '../../../src/cluster/kube/api-types.ts';
import type { Json, Objects } from './objects.ts';

/** A workload in the namespace `shop`. */
export interface App {
  readonly name: string;
  /** Default: Deployment. Any other than StatefulSet and Job is an operator's. */
  readonly kind?: string;
  /** Where its pods are at the start. */
  readonly nodes: readonly string[];
  /** Its pods have local volumes. */
  readonly isPinned?: boolean;
  replicas?: number;
  /** How long a new pod needs to be ready. */
  startMs?: number;
  /** Pods that crash, by index. */
  broken?: readonly number[];
  annotations?: Readonly<Record<string, string>>;
  readonly podMetadata?: V1Pod['metadata'];
  /** Of its PodDisruptionBudget, which selects all labels of its pods. */
  minAvailable?: number;
  readonly podSpec?: Partial<V1Pod['spec']>;
}

interface Slot {
  readonly app: App;
  readonly index: number;
  readonly uid: string;
  readonly created: string;
  node?: string;
  readyMs: number;
  restarted?: string;
  endsMs?: number;
}

const TERMINATION_MS = 2_000;
const LONG_AGO_MS = 86_400_000;
const NAMESPACE = 'shop';
const TEMPLATE_HASH = '5d8f';

const replicasOf = ({ replicas, nodes }: App): number => replicas ?? nodes.length;
const podNameOf = ({ app, index, uid }: Slot): string => (app.kind === undefined ? uid : `${app.name}-${index}`);
const timeOf = (ms: number): string => new Date(ms).toISOString();

export class Applications {
  all: App[] = [];
  /** Nodes that take no new pods. */
  readonly tainted = new Set<string>();
  /** The fewest ready pods that each app has had. */
  readonly fewest: Record<string, number> = {};
  readonly #objects: Objects;
  #slots: Slot[] = [];
  #made = 0;

  constructor(objects: Objects) {
    this.#objects = objects;
  }

  add(app: App): void {
    this.all.push(app);
    const readyMs = Date.now() - LONG_AGO_MS;
    for (const [index, node] of app.nodes.entries())
      this.#slots.push({ app, index, uid: `${app.name}-${index}`, node, created: timeOf(readyMs), readyMs });
  }

  /** The pod's container starts again, and needs `ms`. */
  restart(name: string, index: number, ms: number): void {
    for (const slot of this.#slots)
      if (slot.app.name === name && slot.index === index)
        Object.assign(slot, { readyMs: Date.now() + ms, restarted: timeOf(Date.now() + 1) });
  }

  ready(name: string): number {
    this.reconcile();
    return this.#serving(name).length;
  }

  /** Where the ready pods are. */
  nodesOf(name: string): string {
    this.reconcile();
    const nodes = this.#serving(name).map(({ node }) => node);
    return nodes.sort().join(' ');
  }

  /** The app whose PodDisruptionBudget forbids the eviction of this pod. */
  protecting(pod: string): App | undefined {
    const { app } = this.#slots.find((slot) => podNameOf(slot) === pod) ?? {};
    return app && this.#disruptionsAllowed(app) === 0 ? app : undefined;
  }

  /** False if no app has this pod. */
  terminate(pod: string): boolean {
    const slot = this.#slots.find((one) => podNameOf(one) === pod);
    if (slot !== undefined) slot.endsMs = Date.now() + TERMINATION_MS;
    return slot !== undefined;
  }

  /** What a request for `plural` may find. Tests change an App at any time, so nothing is stored. */
  objectsFor(plural: string | undefined): Json[] {
    if (plural === 'nodes' || plural === 'configmaps') return [];
    if (plural === 'pods') return this.#slots.map(podOf);
    if (plural === 'poddisruptionbudgets') return this.all.flatMap((app) => this.#budgetOf(app) ?? []);
    return this.all.flatMap(controllersOf);
  }

  reconcile(): void {
    const now = Date.now();
    const hasEnded = ({ node, endsMs = Infinity }: Slot) => endsMs <= now && !this.#hasLostKubelet(node);
    this.#slots = this.#slots.filter(
      (slot) => !hasEnded(slot) && this.all.includes(slot.app) && slot.index < replicasOf(slot.app),
    );
    for (const app of this.all) {
      for (let index = 0; index < replicasOf(app); index++) {
        const own = this.#slots.filter((slot) => slot.app === app && slot.index === index);
        // A Deployment replaces a pod that is still terminating.
        if (own.some(({ endsMs }) => endsMs === undefined || app.kind !== undefined)) continue;
        const uid = `${app.name}-n${++this.#made}`;
        this.#slots.push({ app, index, uid, created: timeOf(now), readyMs: Infinity });
      }
    }
    for (const slot of this.#slots.filter(({ node }) => node === undefined)) {
      slot.node = this.#schedule(slot);
      if (slot.node !== undefined) slot.readyMs = now + (slot.app.startMs ?? 5_000);
    }
    for (const { name } of this.all)
      this.fewest[name] = Math.min(this.fewest[name] ?? Infinity, this.#serving(name).length);
  }

  /** The pods of such a node stay Terminating until the Node is deleted. */
  #hasLostKubelet(name: string | undefined): boolean {
    const node = this.#objects.ofKind('Node').find(({ metadata }) => metadata.name === name);
    return node?.status?.conditions?.some(({ type, status }: Json) => type === 'Ready' && status !== 'True') ?? false;
  }

  #serving(name: string): Slot[] {
    return this.#slots.filter((slot) => slot.app.name === name && slot.endsMs === undefined && isReady(slot));
  }

  #schedule({ app, index }: Slot): string | undefined {
    const toleratesAll = app.podSpec?.tolerations !== undefined;
    const open = this.#objects.ofKind('Node').filter(({ spec }) => toleratesAll || !spec.unschedulable);
    const taints = ({ spec }: Json): number => (toleratesAll ? 0 : (spec.taints?.length ?? 0));
    const names = open.sort((a, b) => taints(a) - taints(b)).map(({ metadata }): string => metadata.name);
    return names.find((name) => (app.isPinned ? name === app.nodes[index] : !this.tainted.has(name)));
  }

  /** Undefined without a budget. */
  #disruptionsAllowed({ name, minAvailable }: App): number | undefined {
    return minAvailable === undefined ? undefined : Math.max(0, this.#serving(name).length - minAvailable);
  }

  #budgetOf(app: App): Json | undefined {
    const { name, minAvailable, podMetadata } = app;
    if (minAvailable === undefined) return undefined;
    return {
      apiVersion: 'policy/v1',
      kind: 'PodDisruptionBudget',
      metadata: { name, namespace: NAMESPACE },
      spec: { minAvailable, selector: { matchLabels: podMetadata?.labels ?? { app: name } } },
      status: { disruptionsAllowed: this.#disruptionsAllowed(app) },
    };
  }
}

function isReady({ app, index, node, readyMs }: Slot): boolean {
  return node !== undefined && readyMs <= Date.now() && !app.broken?.includes(index);
}

function referenceTo(kind: string, name: string): V1OwnerReference {
  const apiVersion =
    kind === 'Job' ? 'batch/v1' : /^(Deployment|ReplicaSet|StatefulSet)$/.test(kind) ? 'apps/v1' : 'example.com/v1';
  return { apiVersion, kind, name, uid: name, controller: true };
}

/** The controller of the app's pods. */
function ownerOf({ name, kind }: App): V1OwnerReference {
  return kind === undefined ? referenceTo('ReplicaSet', `${name}-${TEMPLATE_HASH}`) : referenceTo(kind, name);
}

function controllersOf(app: App): Json[] {
  const controller = ({ apiVersion, kind, name, uid }: V1OwnerReference, ...ownerReferences: V1OwnerReference[]) => ({
    apiVersion,
    kind,
    metadata: { name, namespace: NAMESPACE, uid, annotations: app.annotations, ownerReferences },
    spec: { replicas: replicasOf(app), selector: { matchLabels: { app: app.name } } },
  });
  if (app.kind !== undefined) return [controller(ownerOf(app))];
  const deployment = referenceTo('Deployment', app.name);
  return [controller(deployment), controller(ownerOf(app), deployment)];
}

function podOf(slot: Slot): V1Pod {
  const { app, index, uid, node, created, restarted = created, endsMs } = slot;
  const { name } = app;
  const state = app.broken?.includes(index) ? { waiting: { reason: 'CrashLoopBackOff' } } : {};
  const ready = isReady(slot);
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name: podNameOf(slot),
      namespace: NAMESPACE,
      uid,
      labels: { app: name, 'pod-template-hash': TEMPLATE_HASH },
      ...app.podMetadata,
      ownerReferences: [ownerOf(app)],
      creationTimestamp: created,
      deletionTimestamp: endsMs === undefined ? undefined : timeOf(endsMs),
    },
    spec: {
      nodeName: node,
      containers: [],
      restartPolicy: app.kind === 'Job' ? 'Never' : 'Always',
      ...app.podSpec,
      volumes: app.isPinned ? [{ name: 'data', persistentVolumeClaim: { claimName: `${name}-${index}` } }] : [],
    },
    status: {
      phase: node === undefined ? 'Pending' : 'Running',
      containerStatuses: [{ name, image: '', imageID: '', ready, restartCount: 0, state }],
      conditions: [
        { type: 'PodScheduled', status: node === undefined ? 'False' : 'True' },
        { type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime: restarted },
      ],
    },
  };
}
