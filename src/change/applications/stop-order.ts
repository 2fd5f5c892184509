// Storage stops after its clients, in a drain, a shutdown and a restore. Pure.
import type { V1Pod } from '../../cluster/kube/api-types.ts';

/** Each tier may need the later ones to flush, unmount and detach its volumes. */
export const TIERS = ['application', 'server', 'driver'] as const;
export type Tier = (typeof TIERS)[number];

/** NFS, SMB and iSCSI. */
const STORAGE_PORTS = [2049, 445, 3260];

function registersPlugin({ spec }: V1Pod): boolean {
  return spec?.volumes?.some(({ hostPath }) => /\/plugins_registry\/?$/.test(hostPath?.path ?? '')) ?? false;
}

function isAttacher({ spec }: V1Pod): boolean {
  return spec?.containers?.some(({ image }) => image?.includes('csi-attacher')) ?? false;
}

export function hasClaim({ spec }: V1Pod): boolean {
  return spec?.volumes?.some((source) => source.persistentVolumeClaim ?? source.ephemeral) ?? false;
}

/** Selects attachers, and the pods in a namespace where one of `pods` is a CSI plugin. */
export function besideDrivers(pods: readonly V1Pod[]): (pod: V1Pod) => boolean {
  const namespaces = new Set(pods.filter(registersPlugin).map(({ metadata }) => metadata?.namespace));
  return (pod) => namespaces.has(pod.metadata?.namespace) || isAttacher(pod);
}

interface StorageRole {
  readonly isBesideDriver: boolean;
  readonly hasClaim: boolean;
  readonly ports: readonly number[];
}

export function tierOf({ isBesideDriver, hasClaim: isClient, ports }: StorageRole): Tier {
  if (!isBesideDriver) return ports.some((port) => STORAGE_PORTS.includes(port)) ? 'server' : 'application';
  // With a claim, it may be the driver's client too.
  return isClient ? 'server' : 'driver';
}

export function tiersAmong(pods: readonly V1Pod[]): (pod: V1Pod) => Tier {
  const isBesideDriver = besideDrivers(pods);
  return (pod) => {
    const ports = pod.spec?.containers?.flatMap((container) => container.ports ?? []) ?? [];
    const numbers = ports.map(({ containerPort }) => containerPort);
    return tierOf({ isBesideDriver: isBesideDriver(pod), hasClaim: hasClaim(pod), ports: numbers });
  };
}
