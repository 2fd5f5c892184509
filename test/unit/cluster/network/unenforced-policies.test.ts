import { afterEach, describe, expect, it } from 'vitest';
import { refuseLostIsolation } from '../../../../src/backup/objects/side-effects.ts';
import { renderStatus } from '../../../../src/cli/screens/status.ts';
import { noteOf } from '../../../../src/cluster/findings/views.ts';
import { policyNotes } from '../../../../src/cluster/health/network/policies.ts';
import { readUnenforcedPolicies } from '../../../../src/cluster/network/unenforced-policies.ts';
import { statusReport } from '../../../../src/cluster/status/status.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { PLAIN_THEME } from '../../../../src/core/terminal/theme.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { type FakeApi, startApi } from '../../../helpers/api/kube-server.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const POLICIES = [
  { name: 'deny', namespace: 'web' },
  { name: 'deny', namespace: 'db' },
  { name: 'allow', namespace: 'web' },
];

let api: FakeApi | undefined;
afterEach(() => api?.close());

/** What is read of a cluster with these policies and DaemonSets. */
async function read(
  policies: readonly object[],
  daemons: readonly (string | object)[],
  cni: ClusterSpec['networking']['cni'] = 'flannel',
) {
  const list = (items: readonly object[]) => ({
    body: { metadata: {}, items: items.map((metadata) => ({ metadata, spec: {} })) },
  });
  api = await startApi(silentContext(), ({ path }) => {
    if (path === '/apis/networking.k8s.io/v1/networkpolicies') return list(policies);
    if (path === '/apis/apps/v1/daemonsets')
      return list(daemons.map((name) => (typeof name === 'string' ? { name } : name)));
    return undefined;
  });
  const counts = await readUnenforcedPolicies(
    api.kube,
    makeSpec({ overrides: { networking: { ...makeSpec().networking, cni } } }),
  );
  return { counts, asked: api.requests.map(({ path }) => path.split('/').at(-1)) };
}

describe('NetworkPolicies that nothing enforces', () => {
  it('are counted by namespace', async () => {
    expect((await read(POLICIES, ['kube-proxy', 'kube-flannel-ds'])).counts).toEqual({ db: 1, web: 2 });
  });

  it('cost one request where there are none, and nothing with another network', async () => {
    expect(await read([], [])).toEqual({ counts: {}, asked: ['networkpolicies'] });
    await api?.close();
    expect(await read(POLICIES, [], 'none')).toEqual({ counts: {}, asked: [] });
  });

  it('stay unenforced while nodes migrate to Cilium', async () => {
    const cilium = { name: 'cilium', labels: { 'app.kubernetes.io/managed-by': 'quorate' } };
    expect((await read(POLICIES, ['kube-flannel-ds', cilium])).counts).toEqual({ db: 1, web: 2 });
  });

  it('are none beside a program that enforces them', async () => {
    expect((await read(POLICIES, ['kube-network-policies'])).counts).toEqual({});
  });
});

describe('the status of a cluster with such policies', () => {
  const spec = makeSpec();

  it('names their namespaces, and where to read on', async () => {
    const observed = { ...(await healthyCluster(spec)), inspection: { unenforcedPolicies: { web: 2, db: 1 } } };
    const screen = renderStatus(statusReport(spec, observed), PLAIN_THEME);
    expect(screen.split('\n').slice(-2)).toEqual([
      '! flannel does not enforce your NetworkPolicies: 3 in db, web',
      '    more: docs/guides/network-policies.md',
    ]);
    expect(screen).not.toContain('no warnings');
  });

  it('counts namespaces beyond the third', async () => {
    const observed = await healthyCluster(spec);
    const unenforcedPolicies = { a: 1, b: 1, c: 1, d: 1, e: 1 };
    const [note] = policyNotes({ ...observed, inspection: { unenforcedPolicies } }).map(noteOf);
    expect(note?.text).toMatch(/: 5 in a, b, c and 2 more namespaces$/);
  });
});

describe('a restore of a policy that was enforced', () => {
  async function restore(unenforcedPolicies: 'refuse' | undefined, action: string) {
    api = await startApi(silentContext(), () => ({ body: { metadata: {}, items: [] } }));
    const spec = makeSpec({ overrides: { networking: { ...makeSpec().networking, unenforcedPolicies } } });
    const planned = [{ action, object: { kind: 'NetworkPolicy', metadata: POLICIES[1] } }];
    return refuseLostIsolation({ fleet: { spec }, kube: api.kube } as never, planned as never);
  }

  it.each(['create', 'overwrite'])('is refused where flannel would ignore it: %s', (action) =>
    expect(restore('refuse', action)).rejects.toMatchObject({
      code: 'POLICY_UNENFORCED',
      hint: expect.stringContaining('unenforcedPolicies: accept'),
    }),
  );

  it.each([
    [undefined, 'create'],
    ['refuse', 'keep'],
  ] as const)('goes on with the setting %s and the action %s', (setting, action) =>
    expect(restore(setting, action)).resolves.toBeUndefined(),
  );
});
