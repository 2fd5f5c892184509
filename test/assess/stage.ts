// Nodes without machines below a real control plane: pods become ready at once, and claims get a volume.
import { execa } from 'execa';
import type { Assessment } from '../../src/assess/report/words.ts';
import type { V1PersistentVolumeClaim, V1Pod } from '../../src/cluster/kube/api-types.ts';
import { artifactPath } from '../support/artifacts.ts';
import { ROOT } from '../support/cli.ts';
import { until } from '../support/wait.ts';
import { type ControlPlane, startControlPlane } from './control-plane.ts';

export interface Stage {
  readonly plane: ControlPlane;
  /** A line for a shell that has `kubectl` and `quorate`. */
  shell(line: string, input?: string): Promise<string>;
  assess(...args: string[]): Promise<Assessment>;
  /** Plays the kubelets until every Deployment and StatefulSet has rolled out. */
  settle(): Promise<void>;
  stop(): Promise<void>;
}

interface Rolling {
  readonly metadata: { name: string; generation: number };
  readonly spec: { replicas: number };
  readonly status: Record<string, number | undefined>;
}

function nodeOf(name: string, zone: string): object {
  const labels = { 'kubernetes.io/hostname': name, 'topology.kubernetes.io/zone': zone, 'kubernetes.io/os': 'linux' };
  const allocatable = { cpu: '64', memory: '256Gi', 'ephemeral-storage': '1Ti', pods: '250' };
  const status = { capacity: allocatable, allocatable, conditions: [{ type: 'Ready', status: 'True' }] };
  return { metadata: { name, labels }, status };
}

async function playKubelets({ request }: ControlPlane): Promise<void> {
  const list = async <T>(path: string) => (await request<{ items: T[] }>('GET', path)).items;
  for (const { metadata = {}, spec, status } of await list<V1Pod>('/api/v1/pods')) {
    const path = `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}`;
    const conditions = [{ type: 'Ready', status: 'True', lastTransitionTime: new Date().toISOString() }];
    const phase = spec?.restartPolicy === 'Always' ? 'Running' : 'Succeeded';
    if (metadata.deletionTimestamp) await request('DELETE', `${path}?gracePeriodSeconds=0`);
    else if (spec?.nodeName && status?.phase === 'Pending')
      await request('PATCH', `${path}/status`, { status: { phase, conditions } });
  }
  const volumes = (await list<{ metadata: { name: string } }>('/api/v1/persistentvolumes')).map(
    (one) => one.metadata.name,
  );
  for (const { metadata: { uid = '', namespace, name } = {}, spec } of await list<V1PersistentVolumeClaim>(
    '/api/v1/persistentvolumeclaims',
  )) {
    if (volumes.includes(uid)) continue;
    const source = { csi: { driver: 'disk.example.com', volumeHandle: uid }, claimRef: { uid, namespace, name } };
    const size = { capacity: spec?.resources?.requests, accessModes: spec?.accessModes };
    await request('POST', '/api/v1/persistentvolumes', { metadata: { name: uid }, spec: { ...source, ...size } });
  }
}

async function rolling({ request }: ControlPlane): Promise<string[]> {
  const lists = ['deployments', 'statefulsets'].map((kind) =>
    request<{ items: Rolling[] }>('GET', `/apis/apps/v1/${kind}`),
  );
  const isDone = ({ metadata, spec, status }: Rolling) =>
    status.observedGeneration === metadata.generation &&
    ['replicas', 'updatedReplicas', 'readyReplicas'].every((field) => (status[field] ?? 0) === spec.replicas);
  return (await Promise.all(lists)).flatMap(({ items }) =>
    items.flatMap((one) => (isDone(one) ? [] : one.metadata.name)),
  );
}

/** The nodes w1 to w3, in the zones a to c. */
export async function startStage(): Promise<Stage> {
  const plane = await startControlPlane();
  await Promise.all([plane.startScheduler(), plane.startControllers()]);
  for (const [index, zone] of ['a', 'b', 'c'].entries())
    await plane.request('POST', '/api/v1/nodes', nodeOf(`w${index + 1}`, zone));
  const kubectl = await artifactPath('kubectl');
  const shell = async (line: string, input = '') => {
    const functions = 'kubectl() { "$KUBECTL" --cache-dir="$KUBECONFIG.cache" "$@"; }; quorate() { "$QUORATE" "$@"; };';
    const env = { KUBECONFIG: plane.kubeconfig, KUBECTL: kubectl, QUORATE: `${ROOT}/quorate` };
    const [program = '', ...args] = [...plane.under, 'sh', '-c', `${functions}\n${line}`];
    return (await execa(program, args, { env, input, cwd: plane.directory })).stdout;
  };
  const settle = async () => {
    await until('the rollouts have ended', async () => {
      await playKubelets(plane);
      const [names, pods] = [await rolling(plane), await plane.request<{ items: V1Pod[] }>('GET', '/api/v1/pods')];
      if (names.length > 0) throw new Error(`still rolling: ${names.join(', ')}`);
      return pods.items.every(({ metadata, status }) => !metadata?.deletionTimestamp && status?.phase !== 'Pending');
    });
  };
  const assess = async (...args: string[]) =>
    JSON.parse(await shell(`quorate assess -o json ${args.join(' ')} || true`));
  return { plane, shell, assess, settle, stop: plane.stop };
}
