import { expect, it } from 'vitest';
import type { KubeClient } from '../../../../src/cluster/kube/client.ts';
import { forTokenKey, staleAddons, workloadsWithOldTokens } from '../../../../src/cluster/pods/stale-pods.ts';

const [BEFORE, SWITCHED, AFTER] = ['2026-01-01T10:00:00Z', '2026-01-01T11:00:00Z', '2026-01-01T11:01:00Z'];
const TOKEN = { projected: { sources: [{ serviceAccountToken: { path: 'token' } }] } };

function pod(name: string, { startTime = BEFORE, phase = 'Running', volumes = [TOKEN], daemonSet = '' } = {}): object {
  const ownerReferences = daemonSet === '' ? [] : [{ kind: 'DaemonSet', name: daemonSet, controller: true }];
  return { metadata: { name, namespace: 'a', ownerReferences }, spec: { volumes }, status: { startTime, phase } };
}

const addon = (name: string, annotations: object = {}) => ({
  metadata: { name, namespace: 'a' },
  spec: { template: { metadata: { annotations } } },
});

const kubeWith = (objects: Readonly<Record<string, readonly object[]>>) =>
  ({ list: async (kind: string) => ({ items: objects[kind] ?? [] }) }) as unknown as KubeClient;

it("names the users' pods that got a token before the keys were switched", async () => {
  const pods = [
    pod('old'),
    pod('new', { startTime: AFTER }),
    pod('done', { phase: 'Succeeded' }),
    pod('without-token', { volumes: [] }),
    pod('agent-1', { daemonSet: 'agent' }),
    pod('agent-2', { daemonSet: 'agent' }),
    pod('kube-proxy-1', { daemonSet: 'kube-proxy' }),
  ];
  const kube = kubeWith({ Pod: pods, DaemonSet: [addon('kube-proxy')] });
  expect(await workloadsWithOldTokens(kube, Date.parse(SWITCHED))).toEqual({
    workloads: [{ kind: 'DaemonSet', namespace: 'a', name: 'agent' }],
    pods: ['a/old'],
  });
});

it('restarts an add-on once for each key', async () => {
  const { annotation, value } = forTokenKey('first');
  const kube = kubeWith({ Deployment: [addon('coredns', { [annotation]: value })] });
  expect(await staleAddons(kube, forTokenKey('first'))).toEqual([]);
  expect(await staleAddons(kube, forTokenKey('second'))).toMatchObject([{ name: 'coredns' }]);
});
