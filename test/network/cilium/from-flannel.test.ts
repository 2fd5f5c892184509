// A running cluster goes from flannel to Cilium while clients use it: back from the middle, then all the way.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { AGNHOST, loadAgnhost } from '../../support/applications/image.ts';
import { expectHealthy, useSharedCluster } from '../../support/checks/health.ts';
import { expectOneAfterAnother, lastRun, stepsOf } from '../../support/checks/journal.ts';
import { ADDRESSES, CLUSTER_FILE, mustRun, WORKERS } from '../../support/cli.ts';
import { underLoad } from '../../support/clients/load.ts';
import { startCalling } from '../../support/clients/service-client.ts';
import { interrupt } from '../../support/faults/interrupt.ts';
import { allowEveryPod, apply, get, kubectl, type List } from '../../support/kubectl.ts';
import { variant } from '../../support/variant.ts';

useSharedCluster();

const PORT = 8080;
const HOST_PORT = 8099;
const LABELS = { app: 'called' };
/** As applications should do it: a pod still answers while it leaves its Service. */
const POD = {
  terminationGracePeriodSeconds: 30,
  topologySpreadConstraints: [
    {
      maxSkew: 1,
      topologyKey: 'kubernetes.io/hostname',
      whenUnsatisfiable: 'ScheduleAnyway',
      labelSelector: { matchLabels: LABELS },
    },
  ],
  containers: [
    {
      name: 'called',
      image: AGNHOST,
      imagePullPolicy: 'Never',
      args: ['netexec', `--http-port=${PORT}`],
      readinessProbe: { httpGet: { path: '/healthz', port: PORT }, periodSeconds: 1 },
      lifecycle: { preStop: { sleep: { seconds: 10 } } },
    },
  ],
};

beforeAll(async () => {
  await loadAgnhost();
  await allowEveryPod('default');
  await apply(
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'called' },
      spec: { replicas: 2, selector: { matchLabels: LABELS }, template: { metadata: { labels: LABELS }, spec: POD } },
    },
    {
      apiVersion: 'apps/v1',
      kind: 'DaemonSet',
      metadata: { name: 'host-port' },
      spec: {
        selector: { matchLabels: { app: 'host-port' } },
        template: {
          metadata: { labels: { app: 'host-port' } },
          spec: {
            containers: POD.containers.map(({ lifecycle: _quick, ...container }) => ({
              ...container,
              ports: [{ containerPort: PORT, hostPort: HOST_PORT }],
            })),
          },
        },
      },
    },
    {
      apiVersion: 'policy/v1',
      kind: 'PodDisruptionBudget',
      metadata: { name: 'called' },
      spec: { minAvailable: 1, selector: { matchLabels: LABELS } },
    },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'called' },
      spec: { type: 'NodePort', selector: LABELS, ports: [{ port: 80, targetPort: PORT }] },
    },
  );
  await kubectl(['rollout', 'status', 'deployment/called', '--timeout=10m']);
});

// No cluster goes back once every node has changed. The next file builds it again.
afterAll(async () => void (await mustRun(['down', '--yes', '-f', CLUSTER_FILE])));

/** Runs `work` while a client calls the Service, and prints what it saw. */
async function whileCalled(name: string, work: () => Promise<void>): Promise<void> {
  const { spec } = await get<{ spec: { ports: readonly { nodePort: number }[] } }>('service', 'called');
  const url = (address: string) => `http://${address}:${spec.ports[0]?.nodePort}/hostname`;
  const caller = startCalling(
    Object.fromEntries(Object.entries(ADDRESSES).map(([machine, address]) => [machine, url(address)])),
  );
  try {
    await underLoad(name, work);
  } finally {
    const { made, failed, longestGapMs, longestPauseMs, reasons } = await caller.stop();
    const gap = `longest gap ${longestGapMs} ms, of the client itself ${longestPauseMs} ms`;
    const text = `${failed} of ${made} calls failed, ${gap} ${JSON.stringify(reasons)}`;
    process.stdout.write(`${name}, a client of a Service: ${text}\n`);
  }
}

const withCilium = () => variant((document) => document.setIn(['spec', 'networking', 'cni'], 'cilium'));
const changedNodes = async () => {
  const { items } = await get<List<{ metadata: { name: string } }>>('ciliumnodes.cilium.io');
  return items.map(({ metadata }) => metadata.name).sort();
};

/** An agent compiles all programs again when its devices or addresses change, so flannel's must not be among them. */
async function expectIndependentAgent(node: string): Promise<void> {
  const namespace = '--namespace=kube-system';
  const agent = ['--selector=k8s-app=cilium', `--field-selector=spec.nodeName=${node}`, '--output=name'];
  const pod = (await kubectl(['get', 'pods', namespace, ...agent])).trim();
  const lines = (await kubectl(['logs', namespace, pod, '--container=cilium-agent'])).split('\n');
  const devices = lines.filter((line) => line.includes('Devices changed'));
  expect(devices).not.toEqual([]);
  expect(devices.filter((line) => line.includes('flannel'))).toEqual([]);
  const addresses = lines.filter((line) => line.includes('Node addresses updated'));
  expect(addresses).toContainEqual(expect.stringMatching(/10\.42\.\d+\.0 .*device=lo/));
}

it('a change that was interrupted goes back to flannel', async () => {
  const file = await withCilium();
  await whileCalled('back-to-flannel', async () => {
    await interrupt(['apply', '--yes', '-f', file], { phase: 'change-pod-network', steps: 1, commands: 4 });
    expect(await changedNodes()).toContain('w1');
    await expectIndependentAgent('w1');
    await mustRun(['apply', '--yes', '-f', CLUSTER_FILE]);
  });
  expect(await changedNodes()).toEqual([]);
  await expectHealthy();
});

it('every node gets Cilium, one after the other, and flannel goes', async () => {
  const file = await withCilium();
  await whileCalled('to-cilium', async () => void (await mustRun(['apply', '--yes', '-f', file])));
  const steps = stepsOf(await lastRun(), 'pod-network');
  expect(steps.map(({ machine }) => machine).sort()).toEqual(Object.keys(ADDRESSES).sort());
  expectOneAfterAnother(steps);
  expect(await changedNodes()).toEqual(Object.keys(ADDRESSES).sort());
  expect(await kubectl(['get', 'namespace', 'kube-flannel', '--ignore-not-found'])).toBe('');
  await expectHealthy(file);
  await kubectl(['rollout', 'status', 'daemonset/host-port', '--timeout=10m']);
  for (const worker of WORKERS) {
    expect(await (await fetch(`http://${ADDRESSES[worker]}:${HOST_PORT}/hostname`)).text()).toMatch(/^host-port-/);
  }
});
