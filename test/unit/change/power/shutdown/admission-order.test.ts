import { expect, it } from 'vitest';
import { dispensablePods } from '../../../../../src/change/power/shutdown/admission-order.ts';
import type { V1Pod } from '../../../../../src/cluster/kube/api-types.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';
import { skipPauses } from '../../../../helpers/system/pauses.ts';
import { StorageNode } from '../../volumes/storage-node.ts';

skipPauses();

const CRITICAL = { priority: 2_000_001_000 };

function pod(namespace: string, name: string, kind: string, spec: object = {}): V1Pod {
  const ownerReferences = [{ apiVersion: 'apps/v1', kind, name, uid: name, controller: true }];
  return {
    metadata: { namespace, name, uid: name, ownerReferences },
    spec: { nodeName: 'w1', containers: [], ...spec },
  };
}

it.each([
  ['Fail', 'pods', ['web', 'logs', 'hook']],
  ['Ignore', 'pods', ['hook', 'web']],
  ['Fail', 'configmaps', ['hook', 'web']],
])('with a webhook of the policy %s for %s, a shutdown stops %j', async (failurePolicy, resource, order) => {
  const node = new StorageNode(
    pod('policy', 'hook', 'ReplicaSet'),
    pod('shop', 'logs', 'DaemonSet'),
    pod('shop', 'web', 'ReplicaSet'),
    pod('kube-system', 'dns', 'DaemonSet'),
    pod('network', 'critical', 'DaemonSet', CRITICAL),
    pod('network', 'agent', 'DaemonSet', { hostNetwork: true }),
    pod('csi', 'plugin', 'DaemonSet', { volumes: [{ hostPath: { path: '/var/lib/kubelet/plugins_registry' } }] }),
  );
  const rules = [{ operations: ['CREATE'], apiGroups: [''], resources: [resource] }];
  const webhooks = [{ failurePolicy, rules, clientConfig: { service: { namespace: 'policy', name: 'hook' } } }];
  node.api.objects.set('ValidatingWebhookConfiguration', [{ webhooks }]);
  const labels = { 'kubernetes.io/service-name': 'hook' };
  node.api.objects.set('EndpointSlice', [
    { metadata: { namespace: 'policy', labels }, endpoints: [{ targetRef: { uid: 'hook' } }] },
  ]);
  await node.shutDown();
  expect(node.log).toEqual(order.map((name) => `evict ${name}`));
});

it("stops quorate's MetalLB early, but not the user's own", () => {
  const pods = [pod('metallb-system', 'speaker', 'DaemonSet', { ...CRITICAL, hostNetwork: true })];
  expect(dispensablePods({ ...makeSpec(), services: { addresses: ['10.88.0.200'] } }, pods)).toEqual(pods);
  expect(dispensablePods(makeSpec(), pods)).toEqual([]);
});
