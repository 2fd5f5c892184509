import type { KubeObject } from '../../../src/node/object.ts';

/** A configuration with one webhook for the creation and update of these resources. */
export function webhookFor(
  kind: 'Validating' | 'Mutating',
  name: string,
  resources: readonly string[],
  settings: object,
): KubeObject {
  const rules = [{ apiGroups: ['*'], apiVersions: ['*'], operations: ['CREATE', 'UPDATE'], resources }];
  return {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: `${kind}WebhookConfiguration`,
    metadata: { name },
    webhooks: [
      { name: `${name}.example.com`, admissionReviewVersions: ['v1'], sideEffects: 'None', rules, ...settings },
    ],
  };
}
