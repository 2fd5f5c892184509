// Where the pods of Cilium's operator go. The scheduler and the controllers are real; the test plays the kubelets.
import { afterAll, expect, it } from 'vitest';
import {
  deleteEndedOperatorPods,
  hasEndedOperatorPods,
  isOperatorPod,
  placeOperator,
} from '../../../src/cluster/cilium/operator-pods.ts';
import type { V1Pod } from '../../../src/cluster/kube/api-types.ts';
import { applyObject } from '../../../src/cluster/kube/objects.ts';
import { hasEnded } from '../../../src/cluster/pods/pods.ts';
import { silentContext } from '../../../src/core/context.ts';
import { operatorDeployment } from '../../../src/node/addons/cilium/operator.ts';
import { clientOf, startControlPlane } from '../../assess/control-plane.ts';
import { ciliumNetworking, makeSpec } from '../../helpers/spec/spec.ts';
import { until } from '../../support/wait.ts';

const plane = await startControlPlane();
afterAll(plane.stop);
await plane.startScheduler();
await plane.startControllers('--controllers=deployment,replicaset');
const kube = await clientOf(silentContext(), plane);

const PODS = '/api/v1/namespaces/kube-system/pods';
const NOT_READY = 'node.kubernetes.io/not-ready';
const STATES = {
  ready: { status: 'True' },
  cordoned: { status: 'True', taint: 'node.kubernetes.io/unschedulable' },
  'without a network': { status: 'False', taint: NOT_READY, message: 'cni plugin not initialized' },
  'shutting down': { status: 'False', taint: NOT_READY, message: 'node is shutting down' },
  lost: { status: 'Unknown', taint: 'node.kubernetes.io/unreachable' },
};

async function setNodes(states: Readonly<Record<string, keyof typeof STATES>>): Promise<void> {
  for (const [name, state] of Object.entries(states)) {
    const { taint, ...ready }: { status: string; taint?: string } = STATES[state];
    const keys = ['node-role.kubernetes.io/control-plane', ...(taint ? [taint] : [])];
    const labels = { 'kubernetes.io/os': 'linux', 'kubernetes.io/hostname': name };
    const spec = { taints: keys.map((key) => ({ key, effect: 'NoSchedule' })), unschedulable: state === 'cordoned' };
    await applyObject(kube, { apiVersion: 'v1', kind: 'Node', metadata: { name, labels }, spec });
    const allocatable = { cpu: '2', memory: '4Gi', pods: '110' };
    const status = { capacity: allocatable, allocatable, conditions: [{ type: 'Ready', ...ready }] };
    await plane.request('PATCH', `/api/v1/nodes/${name}/status`, { status });
  }
}

async function deploy(extraConfig: Record<string, string> = {}): Promise<void> {
  const spec = makeSpec({ controlPlanes: 3, workers: 0, overrides: { networking: ciliumNetworking({ extraConfig }) } });
  await applyObject(kube, operatorDeployment(spec));
}

const allPods = async (): Promise<readonly V1Pod[]> => (await kube.list('Pod')).items.filter(isOperatorPod);
const livePods = async (): Promise<readonly V1Pod[]> => (await allPods()).filter((pod) => !hasEnded(pod));
const setStatus = ({ metadata }: V1Pod, status: object) =>
  plane.request('PATCH', `${PODS}/${metadata?.name}/status`, { status });

async function removeTerminating(): Promise<void> {
  for (const { metadata } of await allPods())
    if (metadata?.deletionTimestamp) await plane.request('DELETE', `${PODS}/${metadata.name}?gracePeriodSeconds=0`);
}

/** The node of each pod, or the scheduler's reason. */
const untilPlaces = (...wanted: readonly string[]) =>
  until(`the pods are at ${wanted}`, async () => {
    const places = (await livePods()).map(({ spec, status }) => spec?.nodeName ?? status?.conditions?.[0]?.reason);
    expect(places.sort()).toEqual([...wanted].sort());
    return true;
  });

const untilPlaced = () =>
  until('the operator has a node', async () => {
    await removeTerminating();
    expect(await placeOperator(kube)).toBe(true);
    return true;
  });

it('a new cluster gets one operator on a node that is not Ready, and the other once a node is', async () => {
  await deploy();
  await setNodes({ cp1: 'lost', cp2: 'shutting down' });
  await untilPlaces('Unschedulable', 'Unschedulable');
  expect(await placeOperator(kube)).toBe('no node can run it yet');
  await setNodes({ cp3: 'without a network' });
  await untilPlaced();
  await untilPlaced();
  await untilPlaces('cp3', 'Unschedulable');
  await setNodes({ cp1: 'ready', cp3: 'ready' });
  await untilPlaces('cp1', 'cp3');
});

it('a node that shuts down or is cordoned gets no replacement, and only ended pods are deleted', async () => {
  await setNodes({ cp1: 'shutting down', cp2: 'cordoned', cp3: 'shutting down' });
  expect(await hasEndedOperatorPods(kube)).toBe(false);
  const other = { metadata: { name: 'other' }, spec: { containers: [{ name: 'c', image: 'c' }] } };
  await plane.request('POST', PODS, other);
  for (const pod of [...(await livePods()), other]) await setStatus(pod, { phase: 'Failed', reason: 'Terminated' });
  await untilPlaces('Unschedulable', 'Unschedulable');
  expect(await hasEndedOperatorPods(kube)).toBe(true);
  const pending = (await livePods()).map(({ metadata }) => metadata?.name);
  await deleteEndedOperatorPods(kube);
  expect((await kube.list('Pod')).items.map(({ metadata }) => metadata?.name)).toEqual([...pending, 'other']);
});

it('the replacements start by themselves when the nodes return', async () => {
  await setNodes({ cp1: 'ready', cp3: 'ready' });
  await untilPlaces('cp1', 'cp3');
  for (const pod of await livePods())
    await setStatus(pod, { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] });
});

it('a newer operator gets a node although no node is Ready and an older one runs', async () => {
  await setNodes({ cp1: 'without a network', cp2: 'lost', cp3: 'without a network' });
  const older = (await livePods()).map(({ metadata }) => metadata?.name);
  await deploy({ 'enable-egress-gateway': 'true' });
  await untilPlaced();
  const newer = (await livePods()).filter(({ metadata }) => !older.includes(metadata?.name));
  expect(newer.map(({ spec }) => spec?.nodeName)).toEqual([expect.stringMatching(/^cp[13]$/)]);
});
