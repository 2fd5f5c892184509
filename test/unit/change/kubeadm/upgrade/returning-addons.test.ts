import { expect, it } from 'vitest';
import { returningAddons } from '../../../../../src/change/kubeadm/upgrade/without-phases.ts';
import type { KubeClient } from '../../../../../src/cluster/kube/client.ts';
import { QuorateError } from '../../../../../src/core/errors.ts';

const STOCK = {
  'Deployment/coredns': { spec: { replicas: 2 } },
  'DaemonSet/kube-proxy': { status: { desiredNumberScheduled: 3 } },
  'ConfigMap/coredns': {},
  'ConfigMap/kube-proxy': {},
};

async function hints(changes: Readonly<Record<string, object | undefined>>, to = 'v1.31.14'): Promise<string> {
  const objects: typeof changes = { ...STOCK, ...changes };
  const missing = new QuorateError('KUBE_FAILED', 'not found', { data: { status: 404 } });
  const pod = { metadata: { name: 'dns-1' }, spec: { volumes: [{ configMap: { name: 'coredns' } }] } };
  const kube = {
    get: async (kind: string, { name }: { name: string }) => objects[`${kind}/${name}`] ?? Promise.reject(missing),
    list: async () => ({ items: [pod] }),
  };
  return (await returningAddons(kube as unknown as KubeClient, to)).map(({ hint }) => hint).join('\n');
}

it('lets kubeadm upgrade its own add-ons, and skip those without a ConfigMap', async () => {
  expect(await hints({})).toBe('');
  expect(await hints({ 'DaemonSet/kube-proxy': undefined, 'ConfigMap/kube-proxy': undefined })).toBe('');
  expect(await hints({ 'DaemonSet/kube-proxy': undefined }, 'v1.32.13')).toBe('');
});

it.each([undefined, { status: { desiredNumberScheduled: 0 } }])('keeps kube-proxy away: %j', async (proxy) => {
  expect(await hints({ 'DaemonSet/kube-proxy': proxy })).toMatch(/^no pod mounts it.*delete configmap kube-proxy$/);
});

it.each([
  { labels: { 'app.kubernetes.io/managed-by': 'Helm' } },
  { labels: { 'kustomize.toolkit.fluxcd.io/name': 'dns' } },
  { labels: { 'addonmanager.kubernetes.io/mode': 'Reconcile' } },
  { annotations: { 'argocd.argoproj.io/tracking-id': 'dns' } },
  { ownerReferences: [{ kind: 'CoreDNS' }] },
])("keeps the owner's CoreDNS, and its Corefile: %j", async (metadata) => {
  expect(await hints({ 'Deployment/coredns': { metadata, spec: {} } })).toMatch(/^the pod dns-1 mounts it: rename/);
});
