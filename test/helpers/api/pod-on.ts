import type { V1Pod } from '../../../src/cluster/kube/api-types.ts';

/** A ready pod in the namespace `shop`. `kind`: of its controller. */
export function podOn(node: string, name: string, kind?: string, more: Partial<V1Pod['spec']> = {}): V1Pod {
  const owner = name.replace(/-\d+$/, '');
  const ownerReferences = kind ? [{ apiVersion: 'apps/v1', kind, name: owner, uid: owner, controller: true }] : [];
  return {
    metadata: { name, namespace: 'shop', uid: name, ownerReferences },
    spec: { nodeName: node, containers: [], ...more },
    status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
  };
}
