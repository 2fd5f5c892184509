// People delete and change what belongs to a cluster. `health` sees it, `diagnose` names the command, and that command
// mends it.
import { copyFileSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { answersByName, removeWorkload, startWorkload, workloadPods } from '../support/applications/workload.ts';
import { expectHealthy, useSharedCluster } from '../support/checks/health.ts';
import { CLUSTER_FILE, mustOnMachine, mustRun, onCluster } from '../support/cli.ts';
import { takeWayOut, untilFailing, untilSituation } from '../support/faults/recover.ts';
import { apply, get, kubectl, type List } from '../support/kubectl.ts';
import { until } from '../support/wait.ts';

useSharedCluster();

const NAME = 'guests';
afterAll(async () => {
  await removeWorkload();
  await kubectl(['delete', 'deployment,pdb', NAME, '--ignore-not-found']);
});

it.each(['w2', 'cp2'])('%s comes back after its node was deleted, and its pods reach the others', async (name) => {
  await startWorkload();
  await kubectl(['delete', 'node', name]);
  await takeWayOut(await untilSituation('changed-by-hand', name));
  await expectHealthy();
  await kubectl(['rollout', 'status', 'daemonset/web', '--timeout=10m']);
  const pods = await workloadPods();
  expect(pods.map(({ spec }) => spec.nodeName).sort()).toEqual(['w1', 'w2']);
  for (const pod of pods)
    await until(`both pods answer ${pod.metadata.name}`, async () =>
      new Set(await answersByName(pod)).size === 2 ? true : undefined,
    );
});

it('objects of the cluster that were deleted are applied again', async () => {
  await kubectl(['-n', 'kube-system', 'delete', 'daemonset/kube-proxy', 'configmap/coredns']);
  await kubectl(['delete', 'clusterrolebinding', 'system:coredns']);
  const detail = await untilFailing('objects');
  for (const name of ['DaemonSet kube-system/kube-proxy', 'ConfigMap kube-system/coredns', 'system:coredns'])
    expect(detail).toContain(name);
  await takeWayOut(await untilSituation('changed-by-hand', 'kube-proxy'));
  await expectHealthy();
});

it('taints that were removed come back without ending more pods than their budget allows', async () => {
  const taints = ['CriticalAddonsOnly:NoExecute-', 'node-role.kubernetes.io/control-plane:NoSchedule-'];
  await kubectl(['taint', 'node', 'cp1', 'cp2', 'cp3', ...taints]);
  const metadata = { name: NAME, namespace: 'default' };
  const labels = { app: NAME };
  const selector = { matchLabels: labels };
  const spread = {
    maxSkew: 1,
    topologyKey: 'kubernetes.io/hostname',
    whenUnsatisfiable: 'DoNotSchedule',
    labelSelector: selector,
  };
  const containers = [{ name: 'pause', image: 'registry.k8s.io/pause:3.10.2', imagePullPolicy: 'Never' }];
  const template = { metadata: { labels }, spec: { topologySpreadConstraints: [spread], containers } };
  await apply(
    { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: { replicas: 5, selector, template } },
    { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata, spec: { minAvailable: 4, selector } },
  );
  await kubectl(['rollout', 'status', `deployment/${NAME}`, '--timeout=10m']);
  expect(await onCluster('plan')).toMatch(/evicts 1 pod, respecting PodDisruptionBudgets: default\/guests-/);
  // With one pod a node the three could never go: they may share the workers.
  await kubectl(['patch', 'deployment', NAME, '--type=json', '-p', RELAX]);
  await kubectl(['rollout', 'status', `deployment/${NAME}`, '--timeout=10m']);
  await takeWayOut(await untilSituation('changed-by-hand', 'CriticalAddonsOnly'));
  const evicted = await get<List<Event>>('events', '--field-selector', 'reason=TaintManagerEviction');
  const names = evicted.items.map(({ involvedObject }) => involvedObject.name);
  expect(names.filter((name) => name.startsWith(NAME))).toEqual([]);
  await expectHealthy();
});

interface Event {
  readonly involvedObject: { readonly name: string };
}

const RELAX = JSON.stringify([
  {
    op: 'replace',
    path: '/spec/template/spec/topologySpreadConstraints/0/whenUnsatisfiable',
    value: 'ScheduleAnyway',
  },
]);

it('a flag that was edited into a manifest is kept by import settings, on all control planes', async () => {
  const manifest = '/etc/kubernetes/manifests/kube-apiserver.yaml';
  await mustOnMachine('cp2', `sed -i 's/^\\( *- \\)--allow-privileged=true/&\\n\\1--event-ttl=2h/' ${manifest}`);
  expect(await onCluster('plan')).toMatch(/changed by hand, and reverted:\s+- +- --event-ttl=2h/);
  const directory = mkdtempSync(join(tmpdir(), 'import-'));
  const file = join(directory, 'cluster.yaml');
  copyFileSync(CLUSTER_FILE, file);
  try {
    await mustRun(['import', 'settings', '--yes', '-f', file]);
    expect(readFileSync(file, 'utf8')).toContain('event-ttl: 2h');
    await mustRun(['up', '--yes', '-f', file]);
    expect(await mustOnMachine('cp3', 'ps -o args= -C kube-apiserver')).toContain('--event-ttl=2h');
    expect((await mustRun(['plan', '-f', file])).stdout).toContain('nothing to change');
  } finally {
    rmSync(directory, { recursive: true });
    await onCluster('up', '--yes');
  }
  await expectHealthy();
});

it('a member that was removed by hand joins again', async () => {
  const list = await mustOnMachine('cp1', 'etcdctl member list');
  const id =
    list
      .split('\n')
      .find((line) => line.includes(' cp3,'))
      ?.split(',')[0] ?? expect.fail(list);
  await mustOnMachine('cp1', `etcdctl member remove ${id}`);
  expect(await untilFailing('etcd-members')).toContain('cp3 is not an etcd member');
  await takeWayOut(await untilSituation('etcd-member-lost', 'cp3'));
  await expectHealthy();
});
