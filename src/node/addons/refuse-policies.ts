// The API accepts a NetworkPolicy with any pod network, so its author would believe that flannel isolates the pods.
import type { ClusterSpec } from '../../spec/types.ts';
import type { KubeObject } from '../object.ts';
import { type Addon, RESTORE_MANAGER } from './addon.ts';

const API = 'admissionregistration.k8s.io/v1';
const NAME = 'quorate-unenforced-policies';
const POLICY = { apiVersion: API, kind: 'ValidatingAdmissionPolicy', metadata: { name: NAME } };
const BINDING = { apiVersion: API, kind: 'ValidatingAdmissionPolicyBinding', metadata: { name: NAME } };

export const UNENFORCED_POLICY_HINT =
  'to enforce policies, write networking: { cni: cilium } in cluster.yaml; to accept them without effect, write networking: { unenforcedPolicies: accept }; then run: quorate up';

/** Unless the owner has installed something that enforces policies. */
export function refusesNewPolicies({ networking }: ClusterSpec): boolean {
  return networking.cni === 'flannel' && networking.unenforcedPolicies === 'refuse';
}

/** Cilium enforces nothing until the last node has migrated. */
function awaitsCilium({ networking }: ClusterSpec): boolean {
  return networking.former === 'flannel' && networking.unenforcedPolicies === 'refuse';
}

const OBJECTS: readonly KubeObject[] = [
  {
    ...POLICY,
    spec: {
      failurePolicy: 'Fail',
      matchConstraints: {
        resourceRules: [
          {
            apiGroups: ['networking.k8s.io'],
            apiVersions: ['v1'],
            operations: ['CREATE', 'UPDATE'],
            resources: ['networkpolicies'],
          },
        ],
      },
      // Labels and finalizers of an existing policy may change.
      matchConditions: [{ name: 'new-rules', expression: 'oldObject == null || object.spec != oldObject.spec' }],
      validations: [
        {
          // A restore brings back a policy that existed. It checks itself that nothing enforced the policy then.
          expression: `has(request.options.fieldManager) && request.options.fieldManager == '${RESTORE_MANAGER}'`,
          reason: 'Forbidden',
          message: `flannel would ignore this NetworkPolicy, and Cilium would not: ${UNENFORCED_POLICY_HINT}`,
        },
      ],
    },
  },
  { ...BINDING, spec: { policyName: NAME, validationActions: ['Deny'] } },
];

export const refusePolicies: Addon = {
  id: 'refuse-policies',
  about: 'An admission policy that refuses new and changed NetworkPolicies while nothing enforces them',
  setting: 'networking.unenforcedPolicies',
  part: 'pod-network',
  objects: (spec, { hasPolicyEnforcer }) => (refusesNewPolicies(spec) && !hasPolicyEnforcer ? OBJECTS : []),
  step: { id: 'cluster-objects', lane: 'cluster' },
  removable: (spec) => (awaitsCilium(spec) ? [] : [BINDING, POLICY]),
  kinds: [
    [API, POLICY.kind],
    [API, BINDING.kind],
  ],
};
