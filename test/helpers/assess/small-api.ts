// The API of two nodes. The Service shop/web has one pod on w1; shop/cart has one on each node.

import { type KnownKind, RESOURCES } from '../../../src/cluster/kube/kinds.ts';
import type { ApiAnswer, ApiRequest } from '../api/kube-server.ts';
import { Objects, placeOf } from '../simulated-cluster/objects.ts';

const node = (name: string) => ({
  metadata: { name, labels: { 'kubernetes.io/hostname': name } },
  spec: {},
  status: { allocatable: { cpu: '4', pods: '110' }, conditions: [{ type: 'Ready', status: 'True' }] },
});

export const podOn = (app: string, nodeName: string) => ({
  metadata: {
    ...{ name: `${app}-${nodeName}`, namespace: 'shop', labels: { app } },
    ownerReferences: [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: app, controller: true }],
  },
  spec: { nodeName, containers: [{ name: app, image: app }] },
  status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
});

export const serviceOf = (app: string) => ({ metadata: { name: app, namespace: 'shop' }, spec: { selector: { app } } });

/** `lists` replaces objects by their resource name; a number is the status of an error. */
export function smallApi(lists: Readonly<Record<string, readonly object[] | number>> = {}) {
  const all: typeof lists = {
    nodes: ['w1', 'w2'].map(node),
    pods: [podOn('web', 'w1'), podOn('cart', 'w1'), podOn('cart', 'w2')],
    services: ['web', 'cart'].map(serviceOf),
    ...lists,
  };
  const objects = new Objects([]);
  for (const [kind, { plural }] of Object.entries(RESOURCES)) {
    const items = all[plural];
    if (typeof items === 'object') objects.set(kind as KnownKind, items);
  }
  return (request: ApiRequest): ApiAnswer => {
    if (request.path === '/version') return { body: { gitVersion: 'v1.37.3' } };
    const status = all[placeOf(request.path).plural ?? ''];
    if (typeof status === 'number') return { status, body: { kind: 'Status', message: 'refused' } };
    return objects.answer(request, 1);
  };
}
