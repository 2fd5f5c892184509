// Who owns each part of a cluster. Only this file decides from spec.adopted; other code asks it.

import { QuorateError } from '../core/errors.ts';
import { API_SERVER_PORT } from './network/ports.ts';
import { ownBalancerType } from './network/previous-endpoints.ts';
import type { Adoption, AdoptionLevel, ClusterSpec } from './types.ts';

/** quorate: renders and changes it. kubeadm: writes it, when quorate or the owner runs kubeadm. owner: nobody else. */
export type Owner = 'quorate' | 'kubeadm' | 'owner';

/** The owner of each part of an adopted cluster. quorate owns every part of a cluster that it built. */
const ADOPTED_OWNERS = {
  /** The machines themselves: creation, host names, kernel settings, users, shell profile, deletion. */
  host: 'owner',
  runtime: 'owner',
  firewall: 'owner',
  'pod-network': 'owner',
  'node-labels': 'owner',
  addons: 'owner',
  monitoring: 'owner',
  kubelet: 'kubeadm',
  /** Static pods, their configuration files, and which machines are members and nodes. */
  'control-plane': 'kubeadm',
  etcd: 'kubeadm',
  pki: 'kubeadm',
  dns: 'kubeadm',
  'kube-proxy': 'kubeadm',
  /** RBAC for bootstrapping, kubeadm-config, kubelet-config and cluster-info. */
  'cluster-objects': 'kubeadm',
  balancer: 'quorate',
  backups: 'quorate',
  renewal: 'quorate',
  defragmentation: 'quorate',
  tools: 'quorate',
  charts: 'quorate',
  /** The ConfigMap quorate-cluster. */
  record: 'quorate',
} as const satisfies Readonly<Record<string, Owner>>;

export type Part = keyof typeof ADOPTED_OWNERS;

export const PARTS = Object.keys(ADOPTED_OWNERS) as readonly Part[];

export function ownerOf(spec: ClusterSpec, part: Part): Owner {
  if (spec.adopted === undefined) return 'quorate';
  if (part === 'balancer' && ownBalancerType(spec) === undefined) return 'owner';
  if (part === 'etcd' && spec.etcd.topology === 'external') return 'owner';
  return ADOPTED_OWNERS[part];
}

export function isOurs(spec: ClusterSpec, part: Part): boolean {
  return ownerOf(spec, part) === 'quorate';
}

/** An item that applies only where quorate owns its part. Without a part, it applies everywhere. */
export type OfPart = { readonly part?: Part };

export function appliesIn(spec: ClusterSpec): (item: OfPart) => boolean {
  return ({ part }) => part === undefined || isOurs(spec, part);
}

/** What writes the files of a machine's Kubernetes: quorate itself, or kubeadm. */
export type BackendId = 'own' | 'kubeadm';

/** The function that gives a cluster its implementation of `T`. Callers use `T`, and do not learn which one it is. */
export function byBackend<T>(backends: Readonly<Record<BackendId, T>>): (spec: ClusterSpec) => T {
  return (spec) => backends[spec.adopted === undefined ? 'own' : 'kubeadm'];
}

/** What identifies an adopted cluster, for marks and guards. Undefined for a cluster that quorate built. */
export function identityOf({ adopted }: ClusterSpec): Pick<Adoption, 'id' | 'ca'> | undefined {
  return adopted && { id: adopted.id, ca: adopted.ca };
}

/** The port of the API servers on the control planes. */
export function apiServerPortOf({ adopted }: ClusterSpec): number {
  return adopted?.apiServerPort ?? API_SERVER_PORT;
}

/** The level that `quorate adopt` shows and compares. */
export function adoptionLevelOf({ adopted }: ClusterSpec): AdoptionLevel {
  return adopted?.level ?? 'manage';
}

/** built: quorate built the cluster. Each level includes the earlier ones. */
export type Level = AdoptionLevel | 'built';

const LEVELS: readonly Level[] = ['operate', 'manage', 'built'];

export function hasLevel(spec: ClusterSpec, level: Level): boolean {
  return LEVELS.indexOf(spec.adopted?.level ?? 'built') >= LEVELS.indexOf(level);
}

/**
 * Throws ADOPTED_CLUSTER. `what`: the subject of the message, such as `quorate upgrade`. `instead`: the hint for
 * something that no adopted cluster allows.
 */
export function requireLevel(spec: ClusterSpec, level: Level, what: string, instead?: string): void {
  if (hasLevel(spec, level)) return;
  if (level === 'built') {
    const text = `${what} is only for clusters that quorate built: ${spec.name} is an adopted kubeadm cluster`;
    throw new QuorateError('ADOPTED_CLUSTER', text, { hint: instead });
  }
  throw new QuorateError('ADOPTED_CLUSTER', `${what} needs level ${level}: ${spec.name} is adopted at level operate`, {
    hint: `if no other tool manages the cluster, set spec.adopted.level to ${level} in cluster.yaml, then run: quorate plan`,
  });
}
