// The cheapest API requests and their parsers: a Lease, and nodes as the table that kubectl prints. Pure.
import type { KubeState } from '../../../cluster/observed-kube.ts';

/** A lease, as KubeState has it. */
export type LeaseSample = KubeState['leases'][string];

/** The fields of a node that change on their own. */
export interface NodeSample {
  readonly name: string;
  readonly ready: boolean;
  readonly schedulable: boolean;
  readonly version: string;
}

/** Nodes as table rows from the API server's cache: a few hundred bytes each, so 500 nodes are cheap. */
export const NODES_REQUEST = {
  method: 'GET',
  path: '/api/v1/nodes?resourceVersion=0&includeObject=None',
  accept: 'application/json;as=Table;v=v1;g=meta.k8s.io',
} as const;

/** A component's leader Lease. Uncached, it is a linearizable read, which also shows whether etcd serves. */
export function leaseRequest(name: string, isCached: boolean) {
  const path = `/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/${name}${isCached ? '?resourceVersion=0' : ''}`;
  return { method: 'GET', path } as const;
}

/** Undefined for a body that is not a Lease. */
export function parseLease(body: string): LeaseSample | undefined {
  const spec = parse<{ spec?: { holderIdentity?: string; renewTime?: string; leaseTransitions?: number } }>(body)?.spec;
  if (spec === undefined) return undefined;
  return {
    holder: (spec.holderIdentity ?? '').split('_')[0] ?? '',
    renewedMs: Date.parse(spec.renewTime ?? '') || 0,
    transitions: spec.leaseTransitions ?? 0,
  };
}

/** Undefined for a body that is not a table of nodes. */
export function parseNodes(body: string): readonly NodeSample[] | undefined {
  const table = parse<{ columnDefinitions?: { name: string }[]; rows?: { cells: unknown[] }[] }>(body);
  const names = table?.columnDefinitions?.map(({ name }) => name) ?? [];
  const [name, status, version] = ['Name', 'Status', 'Version'].map((column) => names.indexOf(column));
  if (name === undefined || status === undefined || version === undefined || Math.min(name, status, version) < 0)
    return undefined;
  return (table?.rows ?? []).map(({ cells }) => {
    // Ready, NotReady or Unknown, then SchedulingDisabled for a cordoned one.
    const words = String(cells[status]).split(',');
    return {
      name: String(cells[name]),
      ready: words.includes('Ready'),
      schedulable: !words.includes('SchedulingDisabled'),
      version: String(cells[version]),
    };
  });
}

function parse<T>(body: string): T | undefined {
  try {
    return JSON.parse(body) as T;
  } catch {
    return undefined;
  }
}
