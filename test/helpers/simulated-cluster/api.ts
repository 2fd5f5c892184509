// The API server, with a log of its changes. A test that needs no hosts uses it alone.

import { OUT_OF_SERVICE } from '../../../src/cluster/fencing/fence.ts';
import type { V1ConfigMap, V1Node } from '../../../src/cluster/kube/api-types.ts';
import type { KubeClient } from '../../../src/cluster/kube/client.ts';
import type { Context } from '../../../src/core/context.ts';
import { EXCLUDE_FROM_LOAD_BALANCERS } from '../../../src/node/kubelet/node-labels.ts';
import { VERSION } from '../../support/versions.ts';
import type { ApiAnswer, ApiRequest } from '../api/kube-server.ts';
import { type App, Applications } from './applications.ts';
import { directClient } from './client.ts';
import { type Json, Objects, type Place, placeOf } from './objects.ts';

/** The log's words for setting and for removing each mark of a Node. */
const NODE_MARKS: readonly (readonly [string, string, (node: Json) => boolean])[] = [
  ['cordon', 'uncordon', ({ spec }) => spec.unschedulable === true],
  ['set exclusion', 'remove exclusion', ({ metadata }) => EXCLUDE_FROM_LOAD_BALANCERS in (metadata.labels ?? {})],
  ['set taint', 'remove taint', ({ spec }) => (spec.taints ?? []).some(({ key }: Json) => key === OUT_OF_SERVICE.key)],
];

export class SimulatedApi {
  readonly objects = new Objects([]);
  readonly apps = new Applications(this.objects);
  readonly requests: string[] = [];
  /** Changes of Nodes, pods and ConfigMaps, and those that hosts report. */
  readonly log: string[] = [];
  onChange: (line: string) => void = () => {};
  /** Called before each request, and may throw. */
  onRequest: (line: string) => void = () => {};
  /** Ends an evicted pod that belongs to no App. */
  onEviction: (pod: Json) => void = (pod) => this.objects.delete(pod);
  /** Default: an aborted run is a killed process, which cleans nothing up. */
  isAbortGraceful = false;

  constructor(nodes: readonly string[] = [], apps: readonly App[] = []) {
    for (const name of nodes) this.addNode(name);
    for (const app of apps) this.apps.add(app);
  }

  get nodes(): Readonly<Record<string, V1Node>> {
    return this.#byName('Node');
  }

  get maps(): Readonly<Record<string, V1ConfigMap>> {
    return this.#byName('ConfigMap');
  }

  #byName(kind: string): Record<string, Json> {
    return Object.fromEntries(this.objects.ofKind(kind).map((object) => [object.metadata.name, object]));
  }

  /** A Ready Node without a host. Idempotent. */
  addNode(name: string, kubeletVersion: string = VERSION): void {
    if (this.objects.get('Node', name) !== undefined) return;
    const status = {
      allocatable: { pods: '110' },
      conditions: [{ type: 'Ready', status: 'True' }],
      nodeInfo: { kubeletVersion },
    };
    this.objects.add({ apiVersion: 'v1', kind: 'Node', metadata: { name }, spec: {}, status });
  }

  did(line: string): void {
    this.log.push(line);
    this.apps.reconcile();
    this.onChange(line);
  }

  client(ctx: Context): KubeClient {
    return directClient(ctx, (request) => this.answer(request), this.isAbortGraceful);
  }

  answer(request: ApiRequest, revision = 1): ApiAnswer {
    const { method, path, query, body } = request;
    this.requests.push(`${method} ${path}`);
    this.onRequest(`${method} ${path}`);
    this.apps.reconcile();
    if (path === '/version') return { body: {} };
    const place = placeOf(path);
    const { plural, name = (body as Json | undefined)?.metadata?.name } = place;
    const serve = () => this.objects.answer(request, revision, method === 'GET' ? this.apps.objectsFor(plural) : []);
    if (method === 'GET' || query.has('dryRun')) return serve();
    if (place.subresource === 'eviction') return this.#evict(place);
    if (plural === 'nodes' && method === 'PATCH') return this.#patchNode(name, serve);
    const answer = serve();
    if (answer === undefined || (answer.status ?? 200) >= 300) return answer;
    if (plural === 'configmaps') this.did(`${method} ${name}`);
    if (plural === 'nodes' && method === 'DELETE') this.did(`${name}: delete Node`);
    if (plural === 'pods' && method === 'DELETE') this.did(`delete ${name} ${JSON.stringify(body)}`);
    return answer;
  }

  #evict({ namespace, name = '' }: Place): ApiAnswer {
    const app = this.apps.protecting(name);
    if (app !== undefined) return { status: 429, body: `The disruption budget ${app.name} allows none` };
    const pods = this.objects.ofKind('Pod');
    const stored = pods.find(({ metadata }) => metadata.name === name && metadata.namespace === namespace);
    if (stored !== undefined) this.onEviction(stored);
    else if (!this.apps.terminate(name)) return undefined;
    this.did(`evict ${name}`);
    return { status: 201, body: {} };
  }

  #patchNode(name: string, serve: () => ApiAnswer): ApiAnswer {
    const node = this.objects.get('Node', name);
    if (node === undefined) return undefined;
    const before = NODE_MARKS.map(([, , isOn]) => isOn(node));
    const answer = serve();
    const changes = NODE_MARKS.flatMap(([set, remove, isOn], index) => {
      if (isOn(node) === before[index]) return [];
      return isOn(node) ? set : remove;
    });
    for (const change of changes.length === 0 ? ['patch Node'] : changes) this.did(`${name}: ${change}`);
    return answer;
  }
}
