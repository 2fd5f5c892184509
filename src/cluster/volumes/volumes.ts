// PersistentVolumes that hold the data of a claim, and the node that has it.
import type { V1PersistentVolume, V1Pod } from '../kube/api-types.ts';
import type { KubeClient } from '../kube/client.ts';
import { collect } from '../kube/pages.ts';
import type { ObservedNode } from '../observed-kube.ts';

export interface ClaimedVolume {
  /** The PersistentVolume's name. */
  readonly name: string;
  /** `namespace/name` */
  readonly claim: string;
  /** As Kubernetes writes it: `10Gi`. */
  readonly size: string;
  /** The single values that its node affinity requires, such as a host name. Empty for a volume that can move. */
  readonly pins: readonly string[];
  /** On its node, for a local or hostPath volume. */
  readonly path?: string;
  /** The kubelet creates the directory if it is missing. */
  readonly isCreatedIfMissing: boolean;
  readonly provisioner?: string;
  readonly phase?: string;
  readonly createdMs: number;
}

export function toClaimedVolume({ metadata, spec, status }: V1PersistentVolume): ClaimedVolume | undefined {
  if (spec?.claimRef === undefined) return undefined;
  // Terms are alternatives.
  const [first = [], ...others] = (spec.nodeAffinity?.required?.nodeSelectorTerms ?? []).map((term) =>
    [...(term.matchExpressions ?? []), ...(term.matchFields ?? [])].flatMap(({ operator, values = [] }) =>
      operator === 'In' && values.length === 1 ? values : [],
    ),
  );
  return {
    name: metadata?.name ?? '',
    claim: `${spec.claimRef.namespace}/${spec.claimRef.name}`,
    size: spec.capacity?.storage ?? 'unknown size',
    pins: first.filter((value) => others.every((term) => term.includes(value))),
    path: (spec.local ?? spec.hostPath)?.path,
    isCreatedIfMissing: spec.hostPath !== undefined && ['', 'DirectoryOrCreate'].includes(spec.hostPath.type ?? ''),
    provisioner: metadata?.annotations?.['pv.kubernetes.io/provisioned-by'],
    phase: status?.phase,
    createdMs: Date.parse(metadata?.creationTimestamp ?? ''),
  };
}

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export function readVolumes(kube: KubeClient): Promise<readonly ClaimedVolume[]> {
  return collect(kube, 'PersistentVolume', (volume) => toClaimedVolume(volume) ?? []);
}

/** A node's host name label may differ from its name. */
export function isOnNode({ pins }: ClaimedVolume, name: string, node?: Pick<ObservedNode, 'labels'>): boolean {
  return pins.includes(name) || pins.includes(node?.labels['kubernetes.io/hostname'] ?? name);
}

/** As `namespace/name`. */
export function claimsOf({ metadata, spec }: V1Pod): readonly string[] {
  return (spec?.volumes ?? []).flatMap(({ persistentVolumeClaim: claim }) =>
    claim === undefined ? [] : `${metadata?.namespace}/${claim.claimName}`,
  );
}

/** `namespace/name`. */
export function claimOf(volume: V1PersistentVolume | undefined): string | undefined {
  return volume && toClaimedVolume(volume)?.claim;
}
