// Prediction against reality for an application that needs a majority: a three-member etcd on two workers.

import { execa } from 'execa';
import { beforeAll, expect, it } from 'vitest';
import type { V1Pod } from '../../src/cluster/kube/api-types.ts';
import type { DrillReport } from '../../src/drills/judging/report-model.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../../src/spec/versions/releases.ts';
import { expectHealthy } from '../support/checks/health.ts';
import { LAUNCHER, quorate } from '../support/cli.ts';
import { loadEtcdImage } from '../support/clients/ledger.ts';
import { clusterFile } from '../support/clusters.ts';
import { buildForSuite } from '../support/suite-cluster.ts';
import { until } from '../support/wait.ts';

const FILE = clusterFile('prediction');
/** cp3, which no drill hits. etcd's /health fails without a quorum. */
const [ADDRESS, NODE_PORT] = ['10.147.0.13', 30379];
const HEALTH = `http://${ADDRESS}:${NODE_PORT}/health`;

const kubectl = async (line: string, input = '') =>
  (await execa(LAUNCHER, ['-f', FILE, 'kubectl', ...line.split(' ')], { input })).stdout;

function objects(image: string): object[] {
  const labels = { app: 'store' };
  const url = (name: string, port: number) => `http://${name}.members.default.svc:${port}`;
  const command = [
    'etcd',
    '--name=$(NAME)',
    '--data-dir=/data/etcd',
    '--listen-client-urls=http://0.0.0.0:2379',
    '--listen-peer-urls=http://0.0.0.0:2380',
    `--advertise-client-urls=${url('$(NAME)', 2379)}`,
    `--initial-advertise-peer-urls=${url('$(NAME)', 2380)}`,
    `--initial-cluster=${[0, 1, 2].map((index) => `store-${index}=${url(`store-${index}`, 2380)}`)}`,
  ];
  const env = [{ name: 'NAME', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } }];
  const spec = {
    // No readiness probe, so a pod without a quorum still is an endpoint.
    containers: [{ name: 'etcd', image, command, env, volumeMounts: [{ name: 'data', mountPath: '/data' }] }],
    volumes: [{ name: 'data', emptyDir: {} }],
    topologySpreadConstraints: [
      {
        maxSkew: 1,
        topologyKey: 'kubernetes.io/hostname',
        whenUnsatisfiable: 'DoNotSchedule',
        nodeTaintsPolicy: 'Honor',
        labelSelector: { matchLabels: labels },
      },
    ],
    // A member keeps its data through the power cut.
    tolerations: [{ key: 'node.kubernetes.io/unreachable', operator: 'Exists', effect: 'NoExecute' }],
  };
  const set = {
    replicas: 3,
    serviceName: 'members',
    podManagementPolicy: 'Parallel',
    selector: { matchLabels: labels },
  };
  const service = (name: string, more: object) => ({
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name },
    spec: { selector: labels, ...more },
  });
  return [
    {
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      metadata: { name: 'store' },
      spec: { ...set, template: { metadata: { labels }, spec } },
    },
    service('members', { clusterIP: 'None', publishNotReadyAddresses: true }),
    service('store', {
      type: 'NodePort',
      externalIPs: [ADDRESS],
      ports: [{ port: NODE_PORT, targetPort: 2379, nodePort: NODE_PORT }],
    }),
  ];
}

beforeAll(() => buildForSuite('prediction', FILE));
beforeAll(async () => {
  const image = await kubectl('-n kube-system get pod etcd-cp1 -o jsonpath={.spec.containers[0].image}');
  await loadEtcdImage(FILE, DEFAULT_KUBERNETES_VERSION, ['w1', 'w2']);
  await kubectl('apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects(image) }));
});

it.each([
  [2, 'stays-down', 'quorum'],
  [1, 'keeps-serving', expect.any(String)],
])('predicts the loss of the node with %i of 3 members: %s', async (members, outcome, cause) => {
  await kubectl('rollout status statefulset/store --timeout=600s');
  await until('the application has a quorum', async () => (await fetch(HEALTH)).ok);
  await expectHealthy(FILE);
  const nodes = (JSON.parse(await kubectl('get pods -o json')).items as V1Pod[]).map(
    ({ spec }) => spec?.nodeName ?? '',
  );
  const target = nodes.find((node) => nodes.filter((one) => one === node).length === members) ?? '';
  const drill = ['drill', 'run', 'worker-power-off', '--target', target, '--watch', HEALTH, '--light-probes'];
  const report: DrillReport = JSON.parse((await quorate([...drill, '--yes', '-f', FILE, '-o', 'json'])).stdout);
  process.stdout.write(`${(await quorate(['drill', 'report', ...report.runs])).stdout}\n`);
  expect(report.scenarios[0]?.runs[0]?.watched).toMatchObject([
    { predicted: { outcome, cause }, measured: { outcome } },
  ]);
});
