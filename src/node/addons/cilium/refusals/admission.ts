// Admission policies that refuse the network policies which Cilium's agents cannot load.
import type { KubeObject } from '../../../object.ts';
import { type Refusal, rulesOf } from './cel.ts';
import { type CiliumConfig, missingFeatures, WITHOUT_ENVOY } from './features.ts';
import { MISTAKES } from './mistakes.ts';

const API = 'admissionregistration.k8s.io/v1';
const GUIDE = 'docs/guides/network-policies.md';

/** For as long as the image of an agent lacks Envoy. */
export function refuseHttpRules(): readonly KubeObject[] {
  return refusing('quorate-http-rules', [WITHOUT_ENVOY]);
}

export function refuseUnloadableRules(config: CiliumConfig): readonly KubeObject[] {
  return refusing('quorate-cilium-rules', [...MISTAKES, ...missingFeatures(config)]);
}

function refusing(name: string, refusals: readonly Refusal[]): readonly KubeObject[] {
  const resources = ['ciliumnetworkpolicies', 'ciliumclusterwidenetworkpolicies'];
  // Labels and finalizers of an older policy may change.
  const hasNewRules = `oldObject == null || ${rulesOf('object')} != ${rulesOf('oldObject')}`;
  return [
    {
      apiVersion: API,
      kind: 'ValidatingAdmissionPolicy',
      metadata: { name },
      spec: {
        failurePolicy: 'Fail',
        matchConstraints: {
          resourceRules: [
            { apiGroups: ['cilium.io'], apiVersions: ['v2'], operations: ['CREATE', 'UPDATE'], resources },
          ],
        },
        matchConditions: [{ name: 'new-rules', expression: hasNewRules }],
        variables: [{ name: 'rules', expression: rulesOf('object') }],
        validations: refusals.map(({ when, message }) => ({
          expression: `!(${when})`,
          message: `${message} (${GUIDE})`,
        })),
      },
    },
    {
      apiVersion: API,
      kind: 'ValidatingAdmissionPolicyBinding',
      metadata: { name },
      spec: { policyName: name, validationActions: ['Deny'] },
    },
  ];
}
