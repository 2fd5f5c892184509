import { describe, expect, it, onTestFinished } from 'vitest';
import { type BlockedWrite, findBlockedWrites } from '../../../../src/cluster/kube/blocked-writes.ts';
import { electionWrites } from '../../../../src/cluster/kube/vital-writes.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { type ApiAnswer, HANG_UP, startApi } from '../../../helpers/kube-server.ts';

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
