// Pods that alone may write a volume, and that their controller would replace while they still run.
// node/addons/eviction/sole-writers.ts has the rule in CEL, for new pods. One table of cases tests both.
import { INLINE_DISKS, LOSS_TAINTS, SHARED_MODE, SOLE_WRITER_MODES } from '../../node/addons/eviction/sole-writers.ts';
import type { V1PersistentVolumeClaim, V1Pod, V1Toleration } from '../kube/api-types.ts';
import type { KubeClient } from '../kube/client.ts';
import { collect } from '../kube/pages.ts';
import { isOfStatefulSet } from '../pods/pods.ts';

/** The claims that have no sole writer, as `namespace/name`. Any other claim counts as having one. */
export type SharedClaims = ReadonlySet<string>;

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readSharedClaims(kube: KubeClient): Promise<SharedClaims> {
  const keep = (claim: V1PersistentVolumeClaim) =>
    isShared(claim) ? `${claim.metadata?.namespace}/${claim.metadata?.name}` : [];
  return new Set(await collect(kube, 'PersistentVolumeClaim', keep));
}

export function isShared({ spec }: V1PersistentVolumeClaim): boolean {
  const modes = spec?.accessModes ?? SOLE_WRITER_MODES;
  return modes.includes(SHARED_MODE) || !modes.some((mode) => SOLE_WRITER_MODES.includes(mode));
}

export function isSoleWriter(pod: V1Pod, shared: SharedClaims): boolean {
  if (isOfStatefulSet(pod)) return false;
  const { volumes = [], containers = [], initContainers = [] } = pod.spec ?? {};
  const written = [...containers, ...initContainers].flatMap(({ volumeMounts = [], volumeDevices = [] }) =>
    [...volumeMounts.filter(({ readOnly }) => !readOnly), ...volumeDevices].map(({ name }) => name),
  );
  return volumes.some((volume) => {
    const { name, persistentVolumeClaim: claim } = volume;
    if (!written.includes(name)) return false;
    if (claim !== undefined) return !claim.readOnly && !shared.has(`${pod.metadata?.namespace}/${claim.claimName}`);
    return INLINE_DISKS.some((source) => volume[source] !== undefined && !volume[source].readOnly);
  });
}

/** Reads the claims only if a pod may write one. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function soleWritersAmong(kube: KubeClient, pods: readonly V1Pod[]): Promise<readonly V1Pod[]> {
  const candidates = pods.filter((pod) => isSoleWriter(pod, new Set()));
  if (candidates.length === 0) return [];
  const shared = await readSharedClaims(kube);
  return candidates.filter((pod) => isSoleWriter(pod, shared));
}

/** What must come before the pod's default tolerations. `defaults`: their seconds. */
export function missingTolerations({ metadata, spec }: V1Pod, defaults: readonly number[]): readonly V1Toleration[] {
  // The default may have been another when the pod was created. Admission leaves no trace in managedFields.
  const managers = metadata?.managedFields ?? [];
  const hasNoAuthor = managers.length > 0 && !JSON.stringify(managers).includes('"f:tolerations"');
  return LOSS_TAINTS.flatMap((key) => {
    const seconds = spec?.tolerations?.find((one) => one.key === key)?.tolerationSeconds;
    const isDefault = seconds !== undefined && (hasNoAuthor || defaults.includes(seconds));
    return isDefault ? { key, operator: 'Exists', effect: 'NoExecute' } : [];
  });
}
