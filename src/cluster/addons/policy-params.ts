// An aggregated API server loads every admission policy, and is unready until it may list the policy's parameters.
import { isDeepStrictEqual } from 'node:util';
import { PARAMS_ANNOTATION } from '../../node/addons/addon.ts';
import type { KubernetesObject } from '../kube/api-types.ts';
import { type KubeClient, unlessMissing } from '../kube/client.ts';
import { type Reference, requestObject } from '../kube/objects.ts';
import { mergePatch } from '../kube/resources.ts';

/** Aggregated API servers are bound to it, and ordinary pods are not. Kubernetes keeps rules that are added to it. */
const DELEGATOR = { name: 'system:auth-delegator' };

/** Does nothing for an object without PARAMS_ANNOTATION. Throws the errors of KubeClient. */
export function grantParams(kube: KubeClient, object: KubernetesObject): Promise<void> {
  return setRule(kube, object, true);
}

/** Call it before the object is deleted. Throws the errors of KubeClient. */
export async function revokeParams(kube: KubeClient, reference: Reference): Promise<void> {
  if (!reference.kind.endsWith('AdmissionPolicy')) return;
  const policy = await unlessMissing(requestObject(kube, 'read', reference));
  if (policy !== undefined) await setRule(kube, policy, false);
}

/** For the plan: what applying or deleting these objects does to a role that is not quorate's. */
export function explainParams(objects: readonly Pick<KubernetesObject, 'metadata'>[], how: 'add' | 'remove'): string[] {
  return objects
    .flatMap((object) => paramsOf(object) ?? [])
    .map((params) => `ClusterRole ${DELEGATOR.name}: ${how} the rule to list and watch ${params}`);
}

const paramsOf = ({ metadata }: Pick<KubernetesObject, 'metadata'>): string | undefined =>
  metadata?.annotations?.[PARAMS_ANNOTATION];

async function setRule(kube: KubeClient, policy: KubernetesObject, isWanted: boolean): Promise<void> {
  const [resource, ...group] = paramsOf(policy)?.split('.') ?? [];
  if (resource === undefined) return;
  const rule = { apiGroups: [group.join('.')], resources: [resource], verbs: ['list', 'watch'] };
  const { metadata, rules = [] } = await kube.get('ClusterRole', DELEGATOR);
  const others = rules.filter((one) => !isDeepStrictEqual(one, rule));
  const hasRule = others.length < rules.length;
  if (hasRule === isWanted) return;
  // The patch replaces the whole list, so it must fail if the role has changed meanwhile.
  const patch = {
    metadata: { resourceVersion: metadata?.resourceVersion },
    rules: isWanted ? [...others, rule] : others,
  };
  await kube.patch(`change ClusterRole ${DELEGATOR.name}`, 'ClusterRole', DELEGATOR, mergePatch(patch));
}
