// Rejects policies that need Envoy if the Cilium image lacks it: the agents would accept such a policy, and then block
// every connection to the selected pods.
import type { KubeObject } from '../../object.ts';

const API = 'admissionregistration.k8s.io/v1';
const NAME = 'quorate-http-rules';

/** Fields of toPorts that Cilium hands to Envoy (pkg/policy/api/l4.go). Its own proxy serves DNS. */
const NEEDS_ENVOY = ['rules.?http', 'serverNames', 'terminatingTLS', 'originatingTLS', 'listener'];

/** True for a policy without NEEDS_ENVOY fields. The CRDs allow one rule in `spec`, several in `specs`. */
function withoutEnvoy(direction: 'ingress' | 'egress'): string {
  const uses = NEEDS_ENVOY.map((field) => `port.?${field}.hasValue()`).join(' || ');
  const ports = `side.?toPorts.orValue([]).exists(port, ${uses})`;
  return `!variables.rules.exists(rule, rule.?${direction}.orValue([]).exists(side, ${ports}))`;
}

export function refuseHttpRules(): readonly KubeObject[] {
  return [
    {
      apiVersion: API,
      kind: 'ValidatingAdmissionPolicy',
      metadata: { name: NAME },
      spec: {
        failurePolicy: 'Fail',
        matchConstraints: {
          resourceRules: [
            {
              apiGroups: ['cilium.io'],
              apiVersions: ['v2'],
              operations: ['CREATE', 'UPDATE'],
              resources: ['ciliumnetworkpolicies', 'ciliumclusterwidenetworkpolicies'],
            },
          ],
        },
        variables: [
          { name: 'rules', expression: 'object.?specs.orValue([]) + (has(object.spec) ? [object.spec] : [])' },
        ],
        validations: (['ingress', 'egress'] as const).map((direction) => ({
          expression: withoutEnvoy(direction),
          message: `HTTP and TLS rules need Envoy, which this cluster's Cilium image lacks (docs/guides/network-policies.md)`,
        })),
      },
    },
    {
      apiVersion: API,
      kind: 'ValidatingAdmissionPolicyBinding',
      metadata: { name: NAME },
      spec: { policyName: NAME, validationActions: ['Deny'] },
    },
  ];
}
