// Every kind of patch that the model proposes, applied with kubectl to objects in a real API server.

import { execa } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { assess } from '../../src/assess/model/index.ts';
import type { KubernetesObject } from '../../src/cluster/kube/api-types.ts';
import { DEFAULT_TOLERATIONS, threeZones, ZONE } from '../helpers/assess/recordings.ts';
import { artifactPath } from '../support/artifacts.ts';
import { type ControlPlane, startControlPlane } from './control-plane.ts';

let plane: ControlPlane;
beforeAll(async () => {
  plane = await startControlPlane();
});
afterAll(() => plane?.stop());

const selector = (app: string) => ({ matchLabels: { app } });
const spread = (app: string, whenUnsatisfiable: string) => [
  { maxSkew: 1, topologyKey: ZONE, whenUnsatisfiable, labelSelector: selector(app) },
];
const FOREVER = { operator: 'Exists', effect: 'NoExecute' };
const SKIP_LABEL = { key: 'skip', operator: 'DoesNotExist' };
const WEBHOOK = {
  name: 'check.example.com',
  failurePolicy: 'Fail',
  rules: [{ operations: ['CREATE'], apiGroups: [''], apiVersions: ['v1'], resources: ['pods'] }],
  namespaceSelector: { matchExpressions: [SKIP_LABEL] },
};

async function createObjects(): Promise<void> {
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name: 'shop' } });
  const specs = {
    single: { topologySpreadConstraints: spread('single', 'ScheduleAnyway') },
    spread: { topologySpreadConstraints: spread('spread', 'DoNotSchedule') },
    sticky: { tolerations: [FOREVER] },
  };
  for (const [name, spec] of Object.entries(specs)) {
    const template = { metadata: { labels: { app: name } }, spec: { ...spec, containers: [{ name, image: name }] } };
    await plane.request('POST', '/apis/apps/v1/namespaces/shop/deployments', {
      metadata: { name },
      spec: { selector: selector(name), template },
    });
  }
  const budget = { metadata: { name: 'spread' }, spec: { selector: selector('spread'), minAvailable: 3 } };
  await plane.request('POST', '/apis/policy/v1/namespaces/shop/poddisruptionbudgets', budget);
  const common = {
    clientConfig: { service: { namespace: 'policy', name: 'policy' } },
    sideEffects: 'None',
    admissionReviewVersions: ['v1'],
  };
  await plane.request('POST', '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations', {
    metadata: { name: 'policy' },
    webhooks: [
      { ...WEBHOOK, ...common, name: 'other.example.com' },
      { ...WEBHOOK, ...common },
    ],
  });
}

it('the API server accepts each patch, which changes what it should and keeps the rest', async () => {
  await createObjects();
  const { recording } = threeZones()
    .app('single', ['w1'], { spread: spread('single', 'ScheduleAnyway') })
    .app('spread', ['w1', 'w2', 'w3'], { spread: spread('spread', 'DoNotSchedule') })
    .app('sticky', ['w1'], { tolerations: [FOREVER] })
    .app('policy', ['w2', 'w3'], { namespace: 'policy' })
    .add('budgets', { namespace: 'shop', name: 'spread', selector: selector('spread'), minAvailable: 3 })
    .add('webhooks', {
      ...WEBHOOK,
      kind: 'ValidatingWebhookConfiguration',
      configuration: 'policy',
      service: 'policy/policy',
    });
  const kubectl = [
    ...plane.under.slice(1),
    await artifactPath('kubectl'),
    `--kubeconfig=${plane.kubeconfig}`,
    `--cache-dir=${plane.directory}/cache`,
  ];
  const patched = new Map<string, KubernetesObject>();
  for (const { patch } of assess(recording).fixes) {
    if (patch === undefined) continue;
    const { kind, name, namespace = 'default' } = patch.target;
    const argv = [
      'patch',
      kind,
      name,
      '-n',
      namespace,
      '--type',
      patch.type,
      '-p',
      JSON.stringify(patch.body),
      '-o',
      'json',
    ];
    patched.set(`${kind} ${name}`, JSON.parse((await execa(plane.under[0] ?? '', [...kubectl, ...argv])).stdout));
  }
  const honouring = (app: string) => spread(app, 'DoNotSchedule').map((one) => ({ ...one, nodeTaintsPolicy: 'Honor' }));
  const template = (spec: object) => ({ spec: { template: { spec } } });
  const exempt = { key: 'kubernetes.io/metadata.name', operator: 'NotIn', values: ['policy'] };
  expect(Object.fromEntries(patched)).toMatchObject({
    'Deployment single': {
      spec: { ...template({ topologySpreadConstraints: honouring('single') }).spec, replicas: 2 },
    },
    'Deployment spread': template({ topologySpreadConstraints: honouring('spread') }),
    'Deployment sticky': template({ tolerations: [DEFAULT_TOLERATIONS[1], FOREVER] }),
    'PodDisruptionBudget spread': { spec: { maxUnavailable: 1 } },
    'ValidatingWebhookConfiguration policy': {
      webhooks: [
        { name: 'other.example.com', namespaceSelector: WEBHOOK.namespaceSelector },
        { ...WEBHOOK, namespaceSelector: { matchExpressions: [SKIP_LABEL, exempt] } },
      ],
    },
  });
});
