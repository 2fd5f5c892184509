// Writes the first cluster.yaml for machines that Terraform created.
import { writeYaml } from '../core/yaml.ts';
import { type Edit, valueAt, withValues } from '../spec/edit.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../spec/releases.ts';
import { SECURITY_DEFAULTS, SECURITY_DEFAULTS_YAML } from '../spec/security-defaults.ts';
import type { TerraformOutputs } from './terraform.ts';

/** As with kubeadm. */
const DEFAULT_NAME = 'kubernetes';

const inline = (value: unknown): string => writeYaml(value, { flow: true }).trim();

/** Generates cluster.yaml from the Terraform output `quorate` alone. */
export function initialClusterYaml({ name = DEFAULT_NAME, endpoint, machines }: TerraformOutputs): string {
  const has = (wanted: string) => machines.some(({ role }) => role === wanted);
  const balancer = has('loadbalancer')
    ? '# HAProxy and keepalived on dedicated machines.\n  loadBalancer: { type: haproxy, nodeLocal: true }'
    : '# Your own load balancer. With haproxy, the control planes hold the endpoint as a virtual IP.\n  loadBalancer: { type: external, nodeLocal: true }';
  const more = [
    ...(has('etcd') ? ['  etcd: { topology: external }\n'] : []),
    ...(has('worker')
      ? []
      : ['  # There is no worker, so pods run on the control planes.\n  allowSchedulingOnControlPlanes: true\n']),
  ];
  return `# A cluster for quorate. Preview changes: quorate plan. Apply them: quorate up
apiVersion: quorate/v1alpha1
kind: Cluster
metadata:
  name: ${inline(name)}
spec:
  # Version of all machines. Upgrade one minor version at a time.
  kubernetesVersion: ${DEFAULT_KUBERNETES_VERSION}
  controlPlaneEndpoint: ${writeYaml(endpoint).trim()}
  ${balancer}
${more.join('')}${SECURITY_DEFAULTS_YAML}  machines:
${machines.map((machine) => `    - ${inline(machine)}\n`).join('')}`;
}

/** Adds the security defaults to a module's cluster.yaml, keeping the values that it already sets. */
export function withSecurityDefaults(text: string): string {
  const missing = Object.entries(SECURITY_DEFAULTS).flatMap(([section, fields]): Edit[] =>
    Object.entries(fields)
      .map(([field, value]) => ({ path: ['spec', section, field], value }))
      .filter(({ path }) => valueAt(text, path) === undefined),
  );
  return withValues(text, missing);
}
