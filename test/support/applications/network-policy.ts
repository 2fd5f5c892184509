// Plain NetworkPolicies. flannel ignores them.
import { API_SERVER_PORT } from '../../../src/spec/network/ports.ts';

/** By port alone, because Cilium's ipBlock matches no node. */
export const TO_API: object = { ports: [{ port: API_SERVER_PORT }] };

export function policy(namespace: string, name: string, spec: object): object {
  return { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata: { name, namespace }, spec };
}

export function defaultDeny(namespace: string): object {
  return policy(namespace, 'default-deny', { podSelector: {}, policyTypes: ['Ingress', 'Egress'] });
}
