// Which running pods a Pod Security level would refuse.
import { afterEach, describe, expect, it } from 'vitest';
import { explainRefusals } from '../../../../src/change/own/refused-pods.ts';
import { planWarnings } from '../../../../src/cli/screens/plan-screen.ts';
import { parseWarningHeader, refusedPods } from '../../../../src/cluster/admission/pod-security.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { type FakeApi, startApi } from '../../../helpers/api/kube-server.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const LABEL = 'pod-security.kubernetes.io/enforce';
const baseline = makeSpec({ overrides: { security: { podSecurity: { enforce: 'baseline' } } } });
/** As an API server sends them: a header for each, which the client joins. */
const SAID = [
  '299 - "existing pods in namespace \\"shop\\" violate the new PodSecurity enforce level \\"baseline:latest\\""',
  '299 - "web-1 (and 2 other pods): host namespaces (hostNetwork=true)"',
  '299 - "db-0: privileged (container \\"db\\" must not set securityContext.privileged=true)"',
].join(', ');
const PODS = [
  'web-1 (and 2 other pods): host namespaces (hostNetwork=true)',
  'db-0: privileged (container "db" must not set securityContext.privileged=true)',
];

let api: FakeApi;
afterEach(() => api?.close());

async function start(): Promise<FakeApi> {
  const named = (name: string, labels = {}) => ({ metadata: { name, labels } });
  api = await startApi(silentContext(), ({ method, path }) => {
    if (method === 'GET') {
      const items = [named('kube-system'), named('shop'), named('idle'), named('odd'), named('own', { [LABEL]: 'x' })];
      return { body: { kind: 'NamespaceList', items } };
    }
    if (path.endsWith('/odd')) return { status: 400, body: { kind: 'Status', message: 'hook knows no dry run' } };
    return { body: named(path), ...(path.endsWith('/shop') ? { headers: { warning: SAID } } : {}) };
  });
  return api;
}

describe('a new Pod Security level', () => {
  it('is tried on namespaces without a level of their own, and nothing changes', async () => {
    const { kube, requests } = await start();
    expect(await refusedPods(kube, baseline)).toEqual([
      { namespace: 'shop', pods: PODS },
      { namespace: 'odd', pods: ['cannot be checked: try Pod Security in odd: hook knows no dry run'] },
    ]);
    const patches = requests.filter(({ method }) => method === 'PATCH');
    expect(patches.map(({ path }) => path.split('/').at(-1)).sort()).toEqual(['idle', 'odd', 'shop']);
    for (const { query, body, headers } of patches) {
      expect(query.get('dryRun')).toBe('All');
      expect(body).toEqual({ metadata: { labels: { [LABEL]: 'baseline' } } });
      expect(headers['content-type']).toBe('application/merge-patch+json');
    }
  });

  it('becomes one warning, for which the API is asked once', async () => {
    const { kube, requests } = await start();
    const tools = { kube: async () => kube };
    const [first, second] = await Promise.all([1, 2].map(() => explainRefusals(silentContext(), tools, baseline)));
    expect(first).toEqual(second);
    expect(first).toMatchObject([{ warning: expect.stringContaining(`  shop: ${PODS[0]}\n  shop: ${PODS[1]}\n`) }]);
    expect(requests.filter(({ method }) => method === 'GET')).toHaveLength(1);
  });

  it('stands above the plan once, whatever the number of control planes', () => {
    const step = { id: 'roll', title: 'change', why: 'differs', disruptive: true, warnings: ['refuses web'] };
    const phases = [{ id: 'p', title: 'P', steps: [step, { ...step, id: 'cp2/roll' }] }];
    expect(planWarnings({ phases })).toEqual(['refuses web']);
  });

  it('asks nothing where pods may do everything', async () => {
    const { kube, requests } = await start();
    expect(await explainRefusals(silentContext(), { kube: async () => kube }, makeSpec())).toEqual([]);
    expect(requests).toEqual([]);
  });

  it('says so when the pods cannot be listed', async () => {
    const tools = { kube: () => Promise.reject(new Error('no answer')) };
    expect(await explainRefusals(silentContext(), tools, baseline)).toEqual([
      { warning: 'the pods that Pod Security level baseline would refuse cannot be listed: no answer' },
    ]);
  });
});

describe('warnings of an API server', () => {
  it('are read from one header or several', () => {
    expect(parseWarningHeader()).toEqual([]);
    expect(parseWarningHeader('299 - "one"')).toEqual(['one']);
    expect(parseWarningHeader('299 - "a, \\"b\\"", 299 - "c"')).toEqual(['a, "b"', 'c']);
  });
});
