// The API of a healthy cluster for a test server. It forgets writes, so every run finds the same.
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { apiObjects, leaseObject } from '../api/api-objects.ts';
import type { ApiAnswer, ApiRequest } from '../api/kube-server.ts';
import type { Seen } from '../observed.ts';
import { Objects } from './objects.ts';

/** `caCertificate` is PEM. */
export function healthyApi(
  spec: ClusterSpec,
  kube: NonNullable<Seen['kube']>,
  caCertificate: string,
): (request: ApiRequest) => ApiAnswer {
  const metrics = kube.nodes.map(({ name }) => ({ metadata: { name } }));
  const objects = new Objects(apiObjects(spec, kube, caCertificate));
  return (request) => {
    const { method, path, query, body } = request;
    if (method !== 'GET') return { body: body ?? {} };
    if (path === '/readyz') return { body: 'ok' };
    if (path === '/version') return { body: { major: '1', minor: '36', gitVersion: kube.version } };
    if (path === '/apis/metrics.k8s.io/v1beta1/nodes') return { body: { items: metrics } };
    if (query.get('includeObject') === 'None') return { body: nodeTable(kube) };
    const leases = Object.entries(kube.leases).map(([name, lease]) => leaseObject(name, lease));
    return objects.answer(request, 1, leases);
  };
}

/** As kubectl gets them. */
function nodeTable({ nodes }: NonNullable<Seen['kube']>) {
  const columnDefinitions = ['Name', 'Status', 'Roles', 'Age', 'Version'].map((name) => ({ name }));
  const rows = nodes.map(({ name, ready, version }) => ({
    cells: [name, ready ? 'Ready' : 'NotReady', '', '1d', version],
  }));
  return { kind: 'Table', columnDefinitions, rows };
}
