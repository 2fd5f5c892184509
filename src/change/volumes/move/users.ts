// The pods that use local volumes, and the volumes that have to move together because of them.
import type { V1Pod, V1PodSpec } from '../../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../../cluster/kube/client.ts';
import { listAt } from '../../../cluster/kube/resources.ts';
import { drainActionFor, hasEnded, podName } from '../../../cluster/pods/pods.ts';
import { type ClaimedVolume, claimsOf } from '../../../cluster/volumes/volumes.ts';

export interface VolumeGroup {
  readonly volumes: readonly ClaimedVolume[];
  readonly pods: readonly V1Pod[];
  /** The pods do not exist. They are what a workload would create. */
  readonly isImagined: boolean;
}

interface Template {
  readonly metadata?: V1Pod['metadata'];
  readonly spec?: V1PodSpec;
}

interface Owner {
  readonly metadata?: V1Pod['metadata'];
  readonly spec?: {
    readonly template?: Template;
    readonly jobTemplate?: { readonly spec?: { readonly template?: Template } };
    readonly volumeClaimTemplates?: readonly Pick<Template, 'metadata'>[];
  };
}

export function usesVolumes(volumes: readonly { readonly claim: string }[]): (pod: V1Pod) => boolean {
  return (pod) => claimsOf(pod).some((claim) => volumes.some((one) => one.claim === claim));
}

const namespaceOf = ({ claim }: ClaimedVolume): string => claim.split('/')[0] ?? '';

/** Each group is sorted by name. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function groupVolumes(
  kube: KubeClient,
  volumes: readonly ClaimedVolume[],
): Promise<readonly VolumeGroup[]> {
  const groups: VolumeGroup[] = [];
  for (const namespace of new Set(volumes.map(namespaceOf))) {
    const own = volumes.filter((one) => namespaceOf(one) === namespace);
    const live = (await kube.list('Pod', { namespace })).items.filter((pod) => !hasEnded(pod));
    const unused = own.filter((one) => !live.some(usesVolumes([one])));
    const pods = [...live, ...(unused.length === 0 ? [] : await imaginedPods(kube, namespace, unused))];
    let sets = own.map((one) => [one]);
    for (const pod of pods) {
      const joined = sets.filter((set) => usesVolumes(set)(pod));
      if (joined.length > 1) sets = [...sets.filter((set) => !joined.includes(set)), joined.flat()];
    }
    for (const set of sets) {
      const users = pods.filter(usesVolumes(set));
      const sorted = set.sort((a, b) => a.name.localeCompare(b.name));
      groups.push({ volumes: sorted, pods: users, isImagined: !users.some((pod) => live.includes(pod)) });
    }
  }
  return groups;
}

/** For workloads that are scaled to zero or between two runs. Another claim gets a pod without any rules. */
async function imaginedPods(kube: KubeClient, namespace: string, unused: readonly ClaimedVolume[]): Promise<V1Pod[]> {
  const paths = ['apps/v1 statefulsets', 'apps/v1 deployments', 'batch/v1 cronjobs'].map(
    (one) => `/apis/${one.replace(' ', `/namespaces/${namespace}/`)}`,
  );
  const owners = (await Promise.all(paths.map((path) => listAt<Owner>(kube.request, path)))).flatMap(
    ({ items }) => items,
  );
  const pods: V1Pod[] = [];
  for (const volume of unused) {
    if (pods.some(usesVolumes([volume]))) continue;
    const claimName = volume.claim.slice(namespace.length + 1);
    const podOf = (template: Template | undefined, claims: readonly string[]): V1Pod => {
      const more = claims.map((name) => ({ name, persistentVolumeClaim: { claimName: name } }));
      const spec = { containers: [], ...template?.spec, volumes: [...(template?.spec?.volumes ?? []), ...more] };
      return { metadata: { namespace, name: `user-of-${claimName}`, labels: template?.metadata?.labels }, spec };
    };
    const ordinal = claimName.split('-').at(-1);
    const ofOwners = owners.map(({ metadata, spec }) =>
      podOf(
        spec?.template ?? spec?.jobTemplate?.spec?.template,
        (spec?.volumeClaimTemplates ?? []).map((one) => `${one.metadata?.name}-${metadata?.name}-${ordinal}`),
      ),
    );
    pods.push(ofOwners.find(usesVolumes([volume])) ?? podOf(undefined, [claimName]));
  }
  return pods;
}

/** Why no other node can take the pods, whichever it is. `force`: pods without a controller may be deleted. */
export function whyTied({ pods, isImagined }: VolumeGroup, force: boolean): string | undefined {
  for (const pod of pods) {
    // The scheduler's binding has no field manager.
    const isNamed =
      pod.metadata?.uid === undefined ? pod.spec?.nodeName : pod.metadata.managedFields?.some(setsNodeName);
    const action = isImagined || pod.metadata?.uid === undefined ? 'evict' : drainActionFor(pod);
    if (action === 'skip') return `pod ${podName(pod)} belongs to its node`;
    if (action === 'unmanaged' && !force) return `pod ${podName(pod)} has no controller; --force deletes it`;
    if (isNamed && action === 'evict') return 'the template of its pod sets nodeName';
    if (pod.spec?.resourceClaims?.length) return `pod ${podName(pod)} claims devices, which other nodes may lack`;
  }
  return undefined;
}

function setsNodeName({ fieldsV1, subresource }: { fieldsV1?: object; subresource?: string }): boolean {
  return (
    !subresource &&
    (fieldsV1 as { 'f:spec'?: { 'f:nodeName'?: object } } | undefined)?.['f:spec']?.['f:nodeName'] !== undefined
  );
}
