// The model's placement against the real kube-scheduler. All cases run at once, each on its own nodes.
// SEED and CASES choose other cases.

import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Kind, RecordedPod } from '../../src/assess/recording.ts';
import type { KubernetesObject, V1Node, V1Pod } from '../../src/cluster/kube/api-types.ts';
import { mapLimit } from '../../src/core/concurrency.ts';
import { type Case, randomCase, type Verdict, verdicts } from '../helpers/assess/random-cases.ts';
import { HOSTNAME } from '../helpers/assess/recordings.ts';
import { recordObjects } from '../helpers/assess/shop.ts';
import { DEADLINE_MS, until } from '../support/wait.ts';
import { type ControlPlane, startControlPlane } from './control-plane.ts';

const SEED = Number(process.env.SEED || 1);
const CASES = Number(process.env.CASES || 400);
const PARALLEL = 8;
/** Longer than the scheduler's longest backoff of ten seconds. */
const QUIET_MS = 12_000;
/** Marks the pods that are replacements or can be preempted. Polling all pods would take most of the CPU time. */
const POLLED = 'polled';

let plane: ControlPlane;
beforeAll(async () => {
  plane = await startControlPlane();
});
afterAll(() => plane?.stop());

const quantities = (resources: Record<string, number> = {}) =>
  Object.fromEntries(
    Object.entries(resources).map(([name, amount]) => [name, `${amount}${name === 'cpu' ? 'm' : ''}`]),
  );

const hasPriorities = ({ builder }: Case) => builder.items('pods').some(({ priority }) => priority);

/** `favourite`: the node that the scheduler prefers for a replacement. */
function podObject(pod: RecordedPod, name: string, isPolled: boolean, favourite?: string): V1Pod {
  const required = <T>(terms: T | undefined) => terms && { requiredDuringSchedulingIgnoredDuringExecution: terms };
  const requests = quantities(pod.requests);
  const gpu = requests['example.com/gpu'];
  const preference = { matchExpressions: [{ key: HOSTNAME, operator: 'In', values: [favourite ?? ''] }] };
  const container = {
    name: 'app',
    image: 'app',
    resources: { requests, ...(gpu && { limits: { 'example.com/gpu': gpu } }) },
    ports: pod.hostPorts?.map(({ port, ...rest }) => ({ containerPort: port, hostPort: port, ...rest })),
  };
  const ownerReferences = [
    { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: pod.owner?.name ?? '', uid: '1', controller: true },
  ];
  return {
    metadata: {
      name,
      namespace: pod.namespace,
      labels: { ...pod.labels, ...(isPolled && { [POLLED]: '' }) },
      ownerReferences,
    },
    spec: {
      containers: [container],
      nodeName: favourite === undefined ? pod.node : undefined,
      nodeSelector: pod.nodeSelector,
      tolerations: pod.tolerations,
      topologySpreadConstraints: pod.spread,
      priorityClassName: pod.priority ? `priority-${pod.priority}` : undefined,
      // No kubelet would end a victim of preemption.
      terminationGracePeriodSeconds: 0,
      volumes: pod.claims?.map((claimName) => ({ name: 'data', persistentVolumeClaim: { claimName } })),
      affinity: {
        nodeAffinity: {
          ...required(pod.nodeAffinity && { nodeSelectorTerms: pod.nodeAffinity }),
          ...(favourite && { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, preference }] }),
        },
        podAffinity: required(pod.podAffinity),
        podAntiAffinity: required(pod.podAntiAffinity),
      },
    },
  };
}

const podsIn = (namespace: string | undefined) => `/api/v1/namespaces/${namespace}/pods`;

/** Returns the objects as the API server has stored them. */
async function create(one: Case): Promise<KubernetesObject[]> {
  const { builder } = one;
  const stored: KubernetesObject[] = [];
  const post = async (path: string, body: object) =>
    stored.push(await plane.request<KubernetesObject>('POST', path, body));
  for (const { name, labels } of builder.items('namespaces'))
    await post('/api/v1/namespaces', { metadata: { name, labels } });
  const conditions = [{ type: 'Ready', status: 'True' }];
  for (const { name, labels, taints, unschedulable, allocatable } of builder.items('nodes')) {
    const status = { capacity: quantities(allocatable), allocatable: quantities(allocatable), conditions };
    await post('/api/v1/nodes', { metadata: { name, labels }, spec: { taints, unschedulable }, status });
  }
  const storage = { storage: '1Gi' };
  for (const { name, labels, accessModes, nodeAffinity } of builder.items('volumes')) {
    const affinity = nodeAffinity && { required: { nodeSelectorTerms: nodeAffinity } };
    const spec = { accessModes, capacity: storage, nfs: { server: 'localhost', path: '/' }, nodeAffinity: affinity };
    await post('/api/v1/persistentvolumes', { metadata: { name, labels }, spec });
  }
  for (const { namespace, name } of builder.items('claims')) {
    const metadata = { name, annotations: { 'pv.kubernetes.io/bind-completed': 'yes' } };
    const spec = { accessModes: ['ReadWriteMany'], resources: { requests: storage }, volumeName: name };
    await post(`/api/v1/namespaces/${namespace}/persistentvolumeclaims`, { metadata, spec });
  }
  for (const pod of builder.items('pods')) {
    const made = await plane.request<V1Pod>(
      'POST',
      podsIn(pod.namespace),
      podObject(pod, pod.name, hasPriorities(one)),
    );
    stored.push({ ...made, status: { phase: 'Running', conditions } } as V1Pod);
  }
  return stored;
}

/** What the node lifecycle controller and the taint eviction controller do, or `kubectl drain`. */
async function fail({ kind, nodes, evicted }: Case): Promise<void> {
  for (const name of nodes) {
    const { spec } = await plane.request<V1Node>('GET', `/api/v1/nodes/${name}`);
    const added =
      kind === 'drain'
        ? [{ key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' }]
        : ['NoSchedule', 'NoExecute'].map((effect) => ({ key: 'node.kubernetes.io/unreachable', effect }));
    const taints = [...(spec?.taints ?? []).filter(({ key }) => key !== added[0]?.key), ...added];
    await plane.request('PATCH', `/api/v1/nodes/${name}`, {
      spec: { taints, ...(kind === 'drain' && { unschedulable: true }) },
    });
  }
  for (const { namespace, name } of evicted)
    await plane.request('DELETE', `${podsIn(namespace)}/${name}`, { gracePeriodSeconds: kind === 'drain' ? 0 : 30 });
}

/** One replica, and the pod that stands for it. */
interface Slot {
  readonly of: Case;
  readonly pod: RecordedPod;
  name: string;
  node?: string | undefined;
}

/** The scheduler takes pods in the order of their names. Most pods of a case prefer one node, so that they crowd it. */
async function replace(slot: Slot): Promise<void> {
  const { random, builder, nodes } = slot.of;
  const left = builder.items('nodes').filter(({ name }) => !nodes.includes(name));
  const favourite = random.chance(60) ? left[0] : random.pick(left);
  slot.name = `r${random.below(1e9)}-${slot.pod.name}`;
  await plane.request('POST', podsIn(slot.pod.namespace), podObject(slot.pod, slot.name, true, favourite?.name));
}

interface Outcome {
  readonly what: string;
  readonly verdict: Verdict;
  readonly slots: readonly Slot[];
}

const placed = ({ slots }: Outcome) => slots.filter(({ node }) => node !== undefined).length;
const isBroken = (one: Outcome) =>
  placed(one) < (one.verdict === 'all' ? one.slots.length : Number(one.verdict === 'some'));

/** Replaces the victims of preemption as a ReplicaSet would, until every pod has been tried and nothing changes. */
async function settle(slots: readonly Slot[], outcomes: readonly Outcome[]): Promise<void> {
  let [last, since] = ['', Date.now()];
  const probe = async () => {
    const { items } = await plane.request<{ items: V1Pod[] }>('GET', `/api/v1/pods?labelSelector=${POLLED}`);
    const pods = new Map(items.map((pod) => [`${pod.metadata?.namespace}/${pod.metadata?.name}`, pod]));
    let isTried = true;
    for (const slot of slots) {
      const pod = pods.get(`${slot.pod.namespace}/${slot.name}`);
      slot.node = pod?.spec?.nodeName;
      if (pod === undefined) await replace(slot);
      isTried &&=
        slot.node !== undefined || pod?.status?.conditions?.some(({ reason }) => reason === 'Unschedulable') === true;
    }
    const state = slots.map(({ name, node }) => `${name} ${node}`).join();
    if (state !== last) [last, since] = [state, Date.now()];
    return isTried && Date.now() - since > (outcomes.some(isBroken) ? DEADLINE_MS : QUIET_MS) ? true : undefined;
  };
  await until('the scheduler has tried every pod', probe, { everyMs: 6000, deadlineMs: 5 * DEADLINE_MS });
}

function report(outcomes: readonly Outcome[]): string {
  const rows = (['all', 'some', 'maybe', 'none'] as const).map((verdict) => {
    const own = outcomes.filter((one) => one.verdict === verdict);
    const all = own.filter((one) => placed(one) === one.slots.length).length;
    const none = own.filter((one) => placed(one) === 0).length;
    return [verdict, own.length, all, own.length - all - none, none];
  });
  const returned = outcomes.filter((one) => placed(one) > 0);
  const rate = (verdict: Verdict) => {
    const { length } = returned.filter((one) => one.verdict === verdict);
    return `${length} of ${returned.length} (${((100 * length) / returned.length).toFixed(1)} %)`;
  };
  return [
    `${CASES} cases from seed ${SEED}: workloads by what the model says and by how many pods the scheduler placed`,
    ...[['model', 'total', 'all', 'some', 'none'], ...rows].map((row) =>
      row.map((cell) => `${cell}`.padStart(7)).join(''),
    ),
    `placed although the model says that it does not return: ${rate('none')}`,
    `placed where the model says unknown: ${rate('maybe')}`,
    ...returned.filter(({ verdict }) => verdict === 'none').map(({ what }) => `placed against the model: ${what}`),
  ].join('\n');
}

it('the scheduler places every pod of which the model says that it returns', async () => {
  for (const value of [10, 20])
    await plane.request('POST', '/apis/scheduling.k8s.io/v1/priorityclasses', {
      metadata: { name: `priority-${value}` },
      value,
    });
  const cases = Array.from({ length: CASES }, (_, index) => randomCase(SEED + index));
  const slots: Slot[] = [];
  const outcomes: Outcome[] = [];
  await mapLimit(cases, PARALLEL, async (one) => {
    const { recording } = one.builder;
    const objects = recordObjects(await create(one), Object.keys(recording.objects) as Kind[]);
    const own = one.builder.items('pods').map((pod) => ({ of: one, pod, name: pod.name }));
    const moving = own.filter(({ pod }) => one.evicted.includes(pod));
    for (const [app, verdict] of verdicts(one, { ...recording, objects }))
      outcomes.push({ what: `${one.id} ${app}`, verdict, slots: moving.filter(({ pod }) => pod.labels.app === app) });
    slots.push(...(hasPriorities(one) ? own : moving));
    await fail(one);
    for (const slot of moving) await replace(slot);
  });
  // It starts last, so that its caches hold every taint and deletion.
  await plane.startScheduler();
  await settle(slots, outcomes);
  process.stdout.write(`${report(outcomes)}\n`);
  expect(outcomes.filter(isBroken).map(({ what, verdict }) => `${what}: ${verdict}`)).toEqual([]);
  // A model that never commits itself would pass the line above.
  const returned = outcomes.filter((one) => placed(one) > 0);
  expect(returned.filter(({ verdict }) => verdict === 'all' || verdict === 'some').length).toBeGreaterThan(
    0.7 * returned.length,
  );
  expect(outcomes.filter((one) => placed(one) === 0).length).toBeGreaterThan(CASES / 4);
});
