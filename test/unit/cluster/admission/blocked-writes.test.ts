import { describe, expect, it, onTestFinished } from 'vitest';
import { type BlockedWrite, findBlockedWrites } from '../../../../src/cluster/admission/blocked-writes.ts';
import { electionWrites, podWrites } from '../../../../src/cluster/admission/vital-writes.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { situationsOf } from '../../../../src/diagnosis/situations.ts';
import { type ApiAnswer, HANG_UP, startApi } from '../../../helpers/api/kube-server.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const WEBHOOK = {
  name: 'leases.example.com',
  clientConfig: { service: { namespace: 'policy', name: 'engine' } },
  rules: [{ operations: ['UPDATE'], apiGroups: ['coordination.k8s.io'], resources: ['leases'] }],
  timeoutSeconds: 30,
  failurePolicy: 'Ignore',
};
const CONFIGURATION = { metadata: { name: 'engine' }, webhooks: [WEBHOOK] };

const bucket = (seconds: string, calls: number): string =>
  `apiserver_admission_webhook_admission_duration_seconds_bucket{name="${WEBHOOK.name}",le="${seconds}"} ${calls}\n`;

/** Tries the scheduler's Lease on an API server that calls the webhook for each dry run. */
async function blockedWrites(dryRunResponse: ApiAnswer, webhook: 'slow' | 'fast'): Promise<readonly BlockedWrite[]> {
  const ctx = silentContext();
  let calls = 0;
  const { kube, close } = await startApi(ctx, ({ method, path, query }) => {
    if (method === 'PUT' && query.get('dryRun') === 'All') {
      calls += 1;
      return dryRunResponse;
    }
    if (path === '/metrics') return { body: bucket('1', webhook === 'fast' ? calls : 0) + bucket('+Inf', calls) };
    if (path.endsWith('/leases/kube-scheduler')) return { body: { metadata: { name: 'kube-scheduler' } } };
    if (path.endsWith('/validatingwebhookconfigurations')) return { body: { items: [CONFIGURATION] } };
    if (path.endsWith('/mutatingwebhookconfigurations')) return { body: { items: [] } };
    return undefined;
  });
  onTestFinished(close);
  const writes = electionWrites([]).filter(({ subject }) => subject === 'kube-scheduler');
  return findBlockedWrites(ctx, kube, async () => kube, [writes]);
}

describe.each<[string, ApiAnswer]>([
  ['ends with status 504', { status: 504, body: { kind: 'Status', message: 'Timeout' } }],
  ['aborts', HANG_UP],
])('a dry run that the API server %s', (_how, response) => {
  it('names the webhook whose slow calls increase', async () => {
    expect(await blockedWrites(response, 'slow')).toMatchObject([
      {
        what: 'the Lease of kube-scheduler',
        reason: 'webhook leases.example.com does not answer in time (timeoutSeconds: 30, failurePolicy: Ignore)',
        by: [{ resource: 'validatingwebhookconfiguration', name: 'engine' }],
      },
    ]);
  });

  it('does not blame a fast webhook', async () => {
    expect(await blockedWrites(response, 'fast')).toEqual([]);
  });
});

it('exempts the pods of a webhook that refuses them itself, and keeps its failure policy', async () => {
  const ctx = silentContext();
  const rules = [{ operations: ['CREATE'], apiGroups: [''], resources: ['pods'] }];
  const configuration = { ...CONFIGURATION, webhooks: [{ ...WEBHOOK, rules, failurePolicy: 'Fail' }] };
  const labels = { app: 'engine' };
  const engine = { metadata: { name: 'engine' }, spec: { template: { metadata: { labels } } } };
  const message = `failed calling webhook "${WEBHOOK.name}": connection refused`;
  const { kube, close } = await startApi(ctx, ({ path }) => {
    if (path.endsWith('/policy/pods')) return { status: 500, body: { kind: 'Status', message } };
    if (path.endsWith('/policy/deployments')) return { body: { items: [engine] } };
    if (path.endsWith('/deployments/engine')) return { body: engine };
    if (path.endsWith('/services/engine')) return { body: { spec: { selector: labels } } };
    return { body: { items: path.endsWith('/validatingwebhookconfigurations') ? [configuration] : [] } };
  });
  onTestFinished(close);
  const spec = makeSpec();
  const healthy = await healthyCluster(spec);
  const blocked = await findBlockedWrites(ctx, kube, async () => kube, [podWrites(healthy.kube?.workloads ?? [])]);
  const [found] = situationsOf(spec, { ...healthy, inspection: { blockedWrites: blocked } });
  expect(found?.title).toBe("validatingwebhookconfiguration/engine blocks the webhook's own pods");
  expect(found?.command).toContain('not-pods-of-policy');
  expect(found?.command).not.toContain('Ignore');
});
