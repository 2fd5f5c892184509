// Applications in a real control plane. Every command that assess prints is pasted into a shell there.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { commandOf } from '../../src/assess/report/fix-words.ts';
import { type Assessment, stops } from '../../src/assess/report/words.ts';
import { type Stage, startStage } from './stage.ts';

let stage: Stage;
beforeAll(async () => {
  stage = await startStage();
});
afterAll(() => stage?.stop());

const selector = (app: string) => ({ matchLabels: { app } });
const ZONE = 'topology.kubernetes.io/zone';

function application(
  name: string,
  replicas: number,
  { kind = 'Deployment', pod = {}, container = {}, metadata = {} } = {},
) {
  const containers = [{ name, image: `example.com/${name}`, ...container }];
  const template = { metadata: { labels: { app: name } }, spec: { containers, ...pod } };
  return [
    {
      apiVersion: 'apps/v1',
      kind,
      metadata: { name, ...metadata },
      spec: { replicas, selector: selector(name), template },
    },
    { apiVersion: 'v1', kind: 'Service', metadata: { name }, spec: { selector: { app: name }, ports: [{ port: 80 }] } },
  ];
}

async function apply(...items: readonly object[]): Promise<void> {
  await stage.shell('kubectl apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  await stage.settle();
}

const stopping = ({ applications }: Assessment) =>
  applications
    .filter(stops)
    .map(({ name }) => name.replace('default/', ''))
    .sort();

it('prints commands only where they are safe; each rollout ends, and the finding is gone', async () => {
  const hard = { maxSkew: 1, topologyKey: ZONE, whenUnsatisfiable: 'DoNotSchedule', labelSelector: selector('spread') };
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'scaled' };
  await stage.shell('kubectl cordon w2 w3');
  await apply(
    ...application('single', 1),
    ...application('crowded', 3),
    ...application('sticky', 1, { pod: { tolerations: [{ operator: 'Exists', effect: 'NoExecute' }] } }),
    ...application('files', 1, { pod: { volumes: [{ name: 'data', hostPath: { path: '/srv/files' } }] } }),
    ...application('edge', 1, { container: { ports: [{ containerPort: 80, hostPort: 8080 }] } }),
    ...application('charted', 1, { metadata: { annotations: { 'meta.helm.sh/release-name': 'shop' } } }),
    ...application('votes', 3, { kind: 'StatefulSet', container: { ports: [{ containerPort: 2380 }] } }),
    ...application('scaled', 1),
    {
      apiVersion: 'autoscaling/v2',
      kind: 'HorizontalPodAutoscaler',
      metadata: { name: 'scaled' },
      spec: { scaleTargetRef, maxReplicas: 5 },
    },
  );
  await stage.shell('kubectl uncordon w2 w3');
  const budget = { metadata: { name: 'spread' }, spec: { selector: selector('spread'), minAvailable: 3 } };
  await apply(...application('spread', 3, { pod: { topologySpreadConstraints: [hard] } }), {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    ...budget,
  });
  const pasted: string[] = [];
  let report = await stage.assess();
  expect(stopping(report)).toEqual(['charted', 'crowded', 'edge', 'files', 'scaled', 'single', 'sticky', 'votes']);
  // One fix can uncover the next.
  for (let fixes = report.fixes; fixes.some(({ patch }) => patch); fixes = report.fixes) {
    for (const fix of fixes.filter(({ patch }) => patch)) {
      expect(pasted).not.toContain(fix.id);
      pasted.push(fix.id);
      await stage.shell((commandOf(fix, report.kubectl) ?? '').replace(/^/gm, '     '));
    }
    await stage.settle();
    report = await stage.assess();
  }
  expect(pasted.map((id) => id.replace(/(Deployment\/)?default\//, '')).sort()).toEqual([
    'budget/spread',
    'spread-policy/spread',
    'spread/crowded',
    'spread/single',
    'spread/sticky',
    'toleration/sticky',
  ]);
  expect(stopping(report)).toEqual(['charted', 'edge', 'files', 'scaled', 'votes']);
  expect(report.drains.blocked).toBe(0);
});

it('exempts a webhook from Leases, and keeps its other selectors and its neighbours', async () => {
  await stage.shell('kubectl delete deployment,statefulset,service,pdb,hpa --all');
  await apply(...application('policy', 1, { metadata: { annotations: { 'meta.helm.sh/release-name': 'policy' } } }));
  const skip = { key: 'skip', operator: 'DoesNotExist' };
  const webhook = (name: string, resources: string[]) => ({
    name,
    rules: [{ operations: ['UPDATE'], apiGroups: ['*'], apiVersions: ['*'], resources }],
    namespaceSelector: { matchExpressions: [skip] },
    clientConfig: { service: { namespace: 'default', name: 'policy' } },
    sideEffects: 'None',
    admissionReviewVersions: ['v1'],
  });
  const webhooks = [webhook('other.example.com', ['widgets']), webhook('check.example.com', ['leases'])];
  await apply({
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'ValidatingWebhookConfiguration',
    metadata: { name: 'policy' },
    webhooks,
  });
  const causes = ({ scenarios }: Assessment) => scenarios.flatMap(({ impacts }) => impacts.map(({ cause }) => cause));
  const before = await stage.assess();
  expect(causes(before)).toContain('webhook-leases');
  for (const fix of before.fixes.filter(({ patch }) => patch)) await stage.shell(commandOf(fix, before.kubectl) ?? '');
  expect(causes(await stage.assess())).not.toContain('webhook-leases');
  const exempt = { key: 'kubernetes.io/metadata.name', operator: 'NotIn', values: ['kube-node-lease', 'kube-system'] };
  expect(
    JSON.parse(await stage.shell('kubectl get validatingwebhookconfiguration policy -o json')).webhooks,
  ).toMatchObject([
    { namespaceSelector: { matchExpressions: [skip] } },
    { namespaceSelector: { matchExpressions: [skip, exempt] } },
  ]);
});
