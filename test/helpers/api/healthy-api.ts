// The API of a healthy cluster, for the test server: lists with their selectors, discovery, leases that are renewed
// all the time.

import { ADDON_KINDS } from '../../../src/cluster/kube/addons.ts';
import type { KubeObject } from '../../../src/node/object.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import type { Seen } from '../observed.ts';
import { apiObjects, leaseObject } from './api-objects.ts';
import type { ApiAnswer, ApiRequest } from './kube-server.ts';

/** `/api/v1` or `/apis/GROUP/VERSION`, perhaps a namespace, and the plural of a kind. */
const LIST = /^(?:\/api\/v1|\/apis\/[^/]+\/[^/]+)(?:\/namespaces\/([^/]+))?\/([a-z]+)$/;

/** One lease by its name. */
const LEASE = /^\/apis\/coordination\.k8s\.io\/v1\/namespaces\/kube-system\/leases\/([a-z-]+)$/;

/** What the API server of a healthy cluster answers. `caCertificate` is PEM. */
export function healthyApi(
  spec: ClusterSpec,
  kube: NonNullable<Seen['kube']>,
  caCertificate: string,
): (request: ApiRequest) => ApiAnswer {
  const objects = apiObjects(spec, kube, caCertificate);
  return ({ path, query }) => {
    if (path === '/readyz') return { body: 'ok' };
    if (path === '/version') return { body: { major: '1', minor: '36', gitVersion: kube.version } };
    if (path === '/apis/metrics.k8s.io/v1beta1/nodes')
      return { body: { items: kube.nodes.map(({ name }) => ({ metadata: { name } })) } };
    const wanted = LEASE.exec(path)?.[1];
    const found = wanted === undefined ? undefined : kube.leases[wanted];
    if (wanted !== undefined) return found === undefined ? undefined : { body: leaseObject(wanted, found) };
    if (query.get('includeObject') === 'None') return { body: nodeTable(kube) };
    const apiVersion = path.startsWith('/apis/') ? path.split('/').slice(2, 4).join('/') : 'v1';
    const [, namespace, plural] = LIST.exec(path) ?? [];
    if (plural === undefined) return { body: discovery(apiVersion, objects) };
    const leases = Object.entries(kube.leases).map(([name, lease]) => leaseObject(name, lease));
    const items = [...objects, ...leases].filter(
      (object) =>
        object.apiVersion === apiVersion &&
        pluralOf(object.kind) === plural &&
        (namespace === undefined || object.metadata.namespace === namespace) &&
        isSelected(object, query),
    );
    return { body: { kind: 'List', apiVersion, metadata: {}, items } };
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

/** Regular for every kind that quorate reads. */
function pluralOf(kind: string): string {
  return `${kind.toLowerCase()}s`;
}

function discovery(apiVersion: string, objects: readonly KubeObject[]) {
  const own = objects.filter((object) => object.apiVersion === apiVersion);
  const kinds = new Map(own.map(({ kind, metadata }) => [kind, metadata.namespace !== undefined]));
  // A cluster without monitoring has none of quorate's, and the kind all the same.
  if (apiVersion === 'v1') kinds.set('Secret', true);
  for (const [group, kind] of ADDON_KINDS) if (group === apiVersion && !kinds.has(kind)) kinds.set(kind, false);
  const resources = [...kinds].map(([kind, namespaced]) => ({
    name: pluralOf(kind),
    kind,
    namespaced,
    verbs: ['list'],
  }));
  return { kind: 'APIResourceList', apiVersion: 'v1', groupVersion: apiVersion, resources };
}

/** Selectors of the form `key=value`. */
function isSelected({ metadata }: KubeObject, query: URLSearchParams): boolean {
  const [label, value] = (query.get('labelSelector') ?? '').split('=');
  const name = query.get('fieldSelector')?.replace(/^metadata\.name=/, '');
  return (!label || metadata.labels?.[label] === value) && (name === undefined || metadata.name === name);
}
