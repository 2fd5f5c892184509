// An API with controllers and a scheduler, in memory. Pods start and end by Date.now(), so use it with skipPauses.
import type { V1Node, V1Pod, V1PodDisruptionBudget } from '../../../src/cluster/kube/api-types.ts';
import type { KubeClient } from '../../../src/cluster/kube/client.ts';
import { type Api, resourceCalls } from '../../../src/cluster/kube/resources.ts';
import type { ApiRequest } from '../../../src/cluster/kube/transport.ts';
import type { Context } from '../../../src/core/context.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { throwIfAborted } from '../../../src/core/time/wait.ts';
import { VERSION } from '../../support/versions.ts';
import { copyJson } from '../copy-json.ts';

type Json = Record<string, unknown>;

/** RFC 7386 */
export function mergePatch(target: Json, patch: Json): void {
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete target[key];
    else if (typeof value !== 'object' || Array.isArray(value)) target[key] = value;
    else {
      target[key] ??= {};
      mergePatch(target[key] as Json, value as Json);
    }
  }
}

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
  readonly createdMs: number;
  node?: string;
  readyMs: number;
  endsMs?: number;
}

const TERMINATION_MS = 2_000;
const LONG_AGO_MS = 86_400_000;

export class SimulatedApi {
  readonly nodes: Record<string, V1Node> = {};
  apps: App[] = [];
  /** By the path of their collection, without a namespace: `/apis/longhorn.io/v1beta2/volumes`. */
  readonly objects: Record<string, Json[]> = {};
  readonly maps: Record<string, Json> = {};
  readonly namespace: Json = { metadata: { name: 'shop' } };
  /** Nodes that take no new pods. */
  readonly tainted = new Set<string>();
  /** The fewest ready pods that each app has had. */
  readonly fewest: Record<string, number> = {};
  readonly requests: string[] = [];
  readonly log: string[] = [];
  onChange: (line: string) => void = () => {};
  /** Called before each request, and may throw. */
  onRequest: (line: string) => void = () => {};
  isAbortGraceful = false;
  #slots: Slot[] = [];
  #made = 0;

  constructor(nodes: readonly string[] = [], apps: readonly App[] = []) {
    for (const name of nodes) this.addNode(name);
    for (const app of apps) this.addApp(app);
  }

  addNode(name: string, kubeletVersion = VERSION): void {
    const status = {
      allocatable: { pods: '110' },
      conditions: [{ type: 'Ready', status: 'True' }],
      nodeInfo: { kubeletVersion },
    };
    this.nodes[name] ??= { metadata: { name }, spec: {}, status } as unknown as V1Node;
  }

  addApp(app: App): void {
    this.apps.push(app);
    const createdMs = Date.now() - LONG_AGO_MS;
    for (const [index, node] of app.nodes.entries())
      this.#slots.push({ app, index, uid: `${app.name}-${index}`, node, createdMs, readyMs: createdMs });
  }

  /** Its container starts again, and needs `ms`. */
  restart(name: string, index: number, ms: number): void {
    for (const slot of this.#slots) if (slot.app.name === name && slot.index === index) slot.readyMs = Date.now() + ms;
    this.#unreadySince.set(`${name}-${index}`, Date.now() + 1);
  }
  readonly #unreadySince = new Map<string, number>();

  ready(name: string): number {
    this.#reconcile();
    return this.#slots.filter((slot) => slot.app.name === name && this.#serves(slot)).length;
  }

  /** Where its ready pods are. */
  nodesOf(name: string): string {
    this.#reconcile();
    const slots = this.#slots.filter((slot) => slot.app.name === name && this.#serves(slot));
    return slots
      .map(({ node }) => node)
      .sort()
      .join(' ');
  }

  did(line: string): void {
    this.log.push(line);
    this.#reconcile();
    this.onChange(line);
  }

  client(ctx: Context): KubeClient {
    const request = (async (what: string, path: string, sent: ApiRequest = {}) => {
      // A killed process cleans nothing up.
      throwIfAborted(this.isAbortGraceful && sent.signal ? { signal: sent.signal } : ctx);
      const line = `${sent.method ?? 'GET'} ${path}`;
      this.requests.push(line);
      this.onRequest(line);
      this.#reconcile();
      const answer = this.#answer(path, sent);
      if (answer === undefined) throw new QuorateError('KUBE_FAILED', `${what}: not found`, { data: { status: 404 } });
      return copyJson(answer);
    }) as Api;
    const connection = { server: 'https://api.test', notAfter: () => undefined, isBroken: () => false };
    return { ...resourceCalls(request), request, attempt: request, ...connection } as unknown as KubeClient;
  }

  #serves({ app, index, node, readyMs, endsMs }: Slot): boolean {
    return node !== undefined && endsMs === undefined && readyMs <= Date.now() && !app.broken?.includes(index);
  }

  #reconcile(): void {
    const now = Date.now();
    this.#slots = this.#slots.filter(({ app, index, endsMs = Infinity }) => {
      return endsMs > now && this.apps.includes(app) && index < (app.replicas ?? app.nodes.length);
    });
    for (const app of this.apps) {
      for (let index = 0; index < (app.replicas ?? app.nodes.length); index++) {
        const own = this.#slots.filter((slot) => slot.app === app && slot.index === index);
        // A Deployment replaces a pod that is still terminating.
        if (own.some(({ endsMs }) => endsMs === undefined || app.kind !== undefined)) continue;
        this.#slots.push({ app, index, uid: `${app.name}-n${++this.#made}`, createdMs: now, readyMs: Infinity });
      }
    }
    for (const slot of this.#slots.filter(({ node }) => node === undefined)) {
      slot.node = this.#schedule(slot);
      if (slot.node !== undefined) slot.readyMs = now + (slot.app.startMs ?? 5_000);
    }
    for (const app of this.apps) {
      const ready = this.#slots.filter((slot) => slot.app === app && this.#serves(slot)).length;
      this.fewest[app.name] = Math.min(this.fewest[app.name] ?? ready, ready);
    }
  }

  #schedule({ app, index }: Slot): string | undefined {
    const toleratesAll = app.podSpec?.tolerations !== undefined;
    const open = Object.keys(this.nodes).filter((name) => toleratesAll || !this.nodes[name]?.spec?.unschedulable);
    const taints = (name: string) => (toleratesAll ? 0 : (this.nodes[name]?.spec?.taints?.length ?? 0));
    open.sort((a, b) => taints(a) - taints(b));
    return open.find((name) => (app.isPinned ? name === app.nodes[index] : !this.tainted.has(name)));
  }

  #pod(slot: Slot): V1Pod {
    const { app, index, uid, node, createdMs, endsMs } = slot;
    const { name, kind = 'ReplicaSet' } = app;
    const owner = app.kind === undefined ? `${name}-5d8f` : name;
    const time = (ms: number) => new Date(ms).toISOString();
    const state = app.broken?.includes(index) ? { waiting: { reason: 'CrashLoopBackOff' } } : {};
    const isReady = this.#serves({ ...slot, endsMs: undefined });
    return {
      metadata: {
        ...{
          name: app.kind === undefined ? uid : `${name}-${index}`,
          namespace: 'shop',
          uid,
          labels: { app: name, 'pod-template-hash': '5d8f' },
        },
        ...app.podMetadata,
        ownerReferences: [{ apiVersion: apiVersionOf(kind), kind, name: owner, uid: owner, controller: true }],
        creationTimestamp: time(createdMs),
        deletionTimestamp: endsMs === undefined ? undefined : time(endsMs),
      },
      spec: {
        ...{ nodeName: node, containers: [], restartPolicy: kind === 'Job' ? 'Never' : 'Always', ...app.podSpec },
        volumes: app.isPinned ? [{ name: 'data', persistentVolumeClaim: { claimName: `${name}-${index}` } }] : [],
      },
      status: {
        phase: node === undefined ? 'Pending' : 'Running',
        containerStatuses: [{ name, image: '', imageID: '', ready: isReady, restartCount: 0, state }],
        conditions: [
          { type: 'PodScheduled', status: node === undefined ? 'False' : 'True' },
          {
            type: 'Ready',
            status: isReady ? 'True' : 'False',
            lastTransitionTime: time(this.#unreadySince.get(uid) ?? createdMs),
          },
        ],
      },
    };
  }

  #answer(path: string, request: ApiRequest): unknown {
    const [, group = '', plural, name] =
      /^(\/api\/v1|\/apis\/[^/]+\/[^/]+)(?:\/namespaces\/[^/]+(?=\/))?(?:\/([^/]+))?(?:\/([^/]+))?/.exec(path) ?? [];
    if (path === '/version') return {};
    if (plural === undefined) return this.#discover(group);
    if (plural === 'pods') return name === undefined ? this.#listPods(request) : this.#onePod(name, request);
    if (plural === 'poddisruptionbudgets') return { items: this.apps.flatMap((app) => this.#budget(app) ?? []) };
    if (plural === 'nodes') return this.#node(name, request);
    if (plural === 'configmaps') return this.#map(name, request);
    if (plural === 'namespaces') return name === undefined ? { items: [this.namespace] } : this.namespace;
    if (name !== undefined) return this.#controller(plural, name);
    const wanted = String(request.query?.fieldSelector ?? '').split('=')[1];
    const items = this.objects[`${group}/${plural}`] ?? [];
    return { items: items.filter(({ metadata }) => wanted === undefined || (metadata as Json).name === wanted) };
  }

  #discover(group: string): unknown {
    const stored = Object.entries(this.objects).flatMap(([path, [first]]) =>
      path.startsWith(`${group}/`) ? String(first?.kind) : [],
    );
    const kinds = ['ReplicaSet', ...this.apps.flatMap(({ kind }) => kind ?? [])].filter(
      (kind) => `/apis/${apiVersionOf(kind)}` === group,
    );
    const resources = [...stored, ...kinds].map((kind) => ({ kind, name: `${kind.toLowerCase()}s`, namespaced: true }));
    return resources.length === 0 ? undefined : { resources };
  }

  #controller(plural: string, name: string): unknown {
    const app = this.apps.find((one) => one.name === name.replace(/-5d8f$/, ''));
    if (app === undefined) return undefined;
    const deployment = { apiVersion: 'apps/v1', kind: 'Deployment', name: app.name, uid: app.name, controller: true };
    return {
      metadata: {
        name,
        uid: name,
        annotations: app.annotations,
        ownerReferences: plural === 'replicasets' ? [deployment] : [],
      },
      spec: { replicas: app.replicas ?? app.nodes.length, selector: { matchLabels: { app: app.name } } },
    };
  }

  #listPods({ query = {} }: ApiRequest): unknown {
    const [node, label] = [query.fieldSelector, query.labelSelector].map(
      (text) => /^[^!]*=(.*)/.exec(String(text))?.[1],
    );
    const slots = this.#slots.filter(
      (slot) => (!node || (slot.node ?? 'Pending') === node) && (!label || slot.app.name === label),
    );
    return { items: slots.map((slot) => this.#pod(slot)) };
  }

  #budget({ name, minAvailable, podMetadata }: App): V1PodDisruptionBudget | undefined {
    if (minAvailable === undefined) return undefined;
    return {
      metadata: { name, namespace: 'shop' },
      spec: { minAvailable, selector: { matchLabels: podMetadata?.labels ?? { app: name } } },
      status: { disruptionsAllowed: Math.max(0, this.ready(name) - minAvailable) },
    } as V1PodDisruptionBudget;
  }

  #onePod(name: string, { method }: ApiRequest): unknown {
    const slot = this.#slots.find((one) => this.#pod(one).metadata?.name === name);
    if (method === undefined) return slot && this.#pod(slot);
    if (slot && this.#budget(slot.app)?.status?.disruptionsAllowed === 0)
      return { status: 429, text: `The disruption budget ${slot.app.name} allows none` };
    if (slot !== undefined) slot.endsMs = Date.now() + TERMINATION_MS;
    this.did(`evict ${name}`);
    return { status: 201 };
  }

  #node(name: string | undefined, { method, body, query }: ApiRequest): unknown {
    const wanted = String(query?.fieldSelector ?? '').split('=')[1];
    if (name === undefined)
      return { items: Object.values(this.nodes).filter(({ metadata }) => !wanted || metadata?.name === wanted) };
    const node = this.nodes[name];
    if (node === undefined || method === undefined) return node;
    const before = Boolean(node.spec?.unschedulable);
    if (method === 'DELETE') delete this.nodes[name];
    else mergePatch(node as Json, body as Json);
    const after = Boolean(node.spec?.unschedulable);
    this.did(
      `${name}: ${method === 'DELETE' ? 'delete Node' : before === after ? 'patch Node' : after ? 'cordon' : 'uncordon'}`,
    );
    return node;
  }

  #map(named: string | undefined, { method, body }: ApiRequest): unknown {
    const name = named ?? String(((body as Json | undefined)?.metadata as Json | undefined)?.name);
    if (method === 'POST') this.maps[name] = copyJson(body as Json);
    const map = this.maps[name];
    if (map === undefined || method === undefined) return map;
    if (method === 'PATCH') mergePatch(map, body as Json);
    if (method === 'DELETE') delete this.maps[name];
    this.did(`${method} ${name}`);
    return map;
  }
}

function apiVersionOf(kind: string): string {
  return kind === 'Job' ? 'batch/v1' : /^(Replica|Stateful)Set$/.test(kind) ? 'apps/v1' : 'example.com/v1';
}
