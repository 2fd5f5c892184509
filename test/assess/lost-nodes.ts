// The Nodes, Leases and pods of a cluster.yaml, without machines, under the real node controller.
import { setTimeout as sleep } from 'node:timers/promises';
import type { V1Node, V1Pod } from '../../src/cluster/kube/api-types.ts';
import { mapLimit } from '../../src/core/concurrency.ts';
import { taintHold } from '../../src/node/addons/eviction/taint-hold.ts';
import { controllerManagerExtraFlags } from '../../src/node/control-plane/leader-elected.ts';
import { nodeLabels } from '../../src/node/kubelet/node-labels.ts';
import { taintHoldSeconds } from '../../src/spec/settings/eviction.ts';
import { nodeLossOf } from '../../src/spec/settings/node-timings.ts';
import { type ClusterSpec, type MachineSpec, workloadMachines } from '../../src/spec/types.ts';
import { until } from '../support/wait.ts';
import type { ControlPlane } from './control-plane.ts';

const NODES = '/api/v1/nodes';
const PODS = '/api/v1/namespaces/default/pods';
const LEASES = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases';
const ADMISSION = '/apis/admissionregistration.k8s.io/v1';
const RENEW_MS = 3000;
const SLOWLY = { everyMs: 500 };

export interface Stage {
  /** Their heartbeats stop. */
  lose(names: readonly string[]): void;
  bringBack(name: string): Promise<void>;
  untilNotReady(names: readonly string[]): Promise<void>;
  /** Waits until the controller has decided. Returns when each node got its NoExecute taint, in seconds. */
  taints(expected: readonly string[]): Promise<ReadonlyMap<string, number>>;
  /** Waits for one toleration, and for the pods of `expected`. Returns the nodes that have lost a pod. */
  evicted(expected: readonly string[]): Promise<readonly string[]>;
  /** From the first lost node's NotReady to that of the last pod. */
  markingSeconds(): Promise<number>;
  stop(): Promise<void>;
}

export interface StageOptions {
  readonly podsPerNode?: number;
  readonly hasPolicy?: boolean;
}

const microTime = () => new Date().toISOString().replace('Z', '000Z');

function readyStatus(): object {
  const now = new Date().toISOString();
  return {
    status: { conditions: [{ type: 'Ready', status: 'True', lastHeartbeatTime: now, lastTransitionTime: now }] },
  };
}

async function register({ request }: ControlPlane, machine: MachineSpec): Promise<void> {
  const { name } = machine;
  await request('POST', NODES, { metadata: { name, labels: nodeLabels(machine) }, ...readyStatus() });
  await request('POST', LEASES, { metadata: { name }, spec: { renewTime: microTime() } });
}

async function addPods({ request }: ControlPlane, spec: ClusterSpec, podsPerNode: number): Promise<void> {
  const { tolerationSeconds } = nodeLossOf(spec);
  const tolerations = [
    { key: 'node.kubernetes.io/unreachable', operator: 'Exists', effect: 'NoExecute', tolerationSeconds },
  ];
  const pods = workloadMachines(spec).flatMap(({ name }) =>
    Array.from({ length: podsPerNode }, (_, index) => ({ name: `${name}-${index}`, nodeName: name })),
  );
  await mapLimit(pods, 4, async ({ name, nodeName }) => {
    const containers = [{ name: 'app', image: 'app' }];
    await request('POST', PODS, { metadata: { name }, spec: { nodeName, tolerations, containers } });
    const status = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
    await request('PATCH', `${PODS}/${name}/status`, { status });
  });
}

/** An API server stops following a policy's parameters once its binding is deleted, so both are only ever changed. */
async function applyPolicy({ request }: ControlPlane, spec: ClusterSpec, isEnforced: boolean): Promise<void> {
  for (const object of taintHold.objects(spec, { caCertificate: '' })) {
    const isBinding = object.kind.endsWith('Binding');
    const path = `${ADMISSION}/validatingadmission${isBinding ? 'policybindings' : 'policies'}`;
    const own = `${path}/${object.metadata.name}`;
    const { items } = await request<{ items: readonly unknown[] }>('GET', path);
    await (items.length === 0 ? request('POST', path, object) : request('PATCH', own, object));
    if (isBinding && !isEnforced) await request('PATCH', own, { spec: { validationActions: ['Audit'] } });
  }
}

/** Kubelets renew their leases out of step. */
function startHeartbeats({ request }: ControlPlane, names: readonly string[], lost: ReadonlySet<string>): () => void {
  let turn = 0;
  const timer = setInterval(() => {
    const name = names[turn++ % names.length] ?? '';
    // A failed renewal shows as a lost node.
    if (!lost.has(name)) request('PATCH', `${LEASES}/${name}`, { spec: { renewTime: microTime() } }).catch(() => {});
  }, RENEW_MS / names.length);
  return () => clearInterval(timer);
}

export async function startStage(plane: ControlPlane, spec: ClusterSpec, options: StageOptions = {}): Promise<Stage> {
  const { request } = plane;
  const { podsPerNode = 8, hasPolicy = true } = options;
  for (const path of [NODES, LEASES, `${PODS}?gracePeriodSeconds=0`]) await request('DELETE', path);
  await applyPolicy(plane, spec, hasPolicy);
  for (const machine of spec.machines) await register(plane, machine);
  await addPods(plane, spec, podsPerNode);
  const lost = new Set<string>();
  const stopHeartbeats = startHeartbeats(
    plane,
    spec.machines.map(({ name }) => name),
    lost,
  );
  const flags = Object.entries(controllerManagerExtraFlags(spec)).filter(([flag]) =>
    /^(node-(mon|evi)|kube-api)/.test(flag),
  );
  const manager = await plane.startControllers(
    '--controllers=node-lifecycle-controller,taint-eviction-controller',
    '--use-service-account-credentials',
    ...flags.map(([flag, value]) => `--${flag}=${value}`),
  );
  const nodes = async () => (await request<{ items: readonly V1Node[] }>('GET', NODES)).items;
  const last = (await nodes()).at(-1)?.metadata?.uid;
  await until('the controller watches the nodes', async () => {
    const events = `/api/v1/events?fieldSelector=reason=RegisteredNode,involvedObject.uid=${last}`;
    return (await request<{ items: readonly unknown[] }>('GET', events)).items[0];
  });

  const open = workloadMachines(spec).map(({ name }) => name);
  const tainted = async () =>
    new Map(
      (await nodes()).flatMap(({ metadata, spec }) => {
        const [name, taint] = [metadata?.name ?? '', spec?.taints?.find(({ effect }) => effect === 'NoExecute')];
        return taint && open.includes(name) ? [[name, Date.parse(String(taint.timeAdded)) / 1000] as const] : [];
      }),
    );
  const withEvictions = async () => {
    const { items } = await request<{ items: readonly V1Pod[] }>('GET', PODS);
    return [
      ...new Set(items.flatMap(({ metadata, spec }) => (metadata?.deletionTimestamp ? (spec?.nodeName ?? '') : []))),
    ];
  };
  const untilAll = (what: string, names: readonly string[], read: () => Promise<Iterable<string | undefined>>) =>
    until(
      `${names} ${what}`,
      async () => {
        const found = new Set(await read());
        return names.every((name) => found.has(name));
      },
      SLOWLY,
    );
  const untilNotReady = async (names: readonly string[]) => {
    const isLost = ({ status }: V1Node) =>
      status?.conditions?.some((one) => one.type === 'Ready' && one.status !== 'True');
    await untilAll('are NotReady', names, async () =>
      (await nodes()).filter(isLost).map(({ metadata }) => metadata?.name),
    );
  };
  return {
    lose: (names) => {
      for (const name of names) lost.add(name);
    },
    bringBack: async (name) => {
      lost.delete(name);
      await request('PATCH', `${NODES}/${name}/status`, readyStatus());
    },
    untilNotReady,
    taints: async (expected) => {
      await untilNotReady([...lost]);
      await sleep(((taintHoldSeconds(spec) ?? 0) + 3) * 1000);
      await untilAll('are tainted', expected, async () => (await tainted()).keys());
      return tainted();
    },
    evicted: async (expected) => {
      await sleep(nodeLossOf(spec).tolerationSeconds * 1000);
      await untilAll('have lost pods', expected, withEvictions);
      return (await withEvictions()).sort();
    },
    markingSeconds: async () => {
      const since = ({ status }: V1Node | V1Pod) => {
        const ready = status?.conditions?.find(({ type }) => type === 'Ready');
        return ready?.status === 'True' ? Date.now() : Date.parse(String(ready?.lastTransitionTime));
      };
      const isLost = (name = '') => lost.has(name);
      const pods = (await request<{ items: readonly V1Pod[] }>('GET', PODS)).items;
      const first = Math.min(...(await nodes()).filter(({ metadata }) => isLost(metadata?.name)).map(since));
      return (Math.max(...pods.filter(({ spec }) => isLost(spec?.nodeName)).map(since)) - first) / 1000;
    },
    stop: async () => {
      stopHeartbeats();
      await manager.stop();
    },
  };
}
