// Writes the first cluster.yaml for machines that Terraform created.
import { writeYaml } from '../core/formats/yaml.ts';
import type { TerraformOutputs } from './terraform.ts';

/** As with kubeadm. */
const DEFAULT_NAME = 'kubernetes';

const inline = (value: unknown): string => writeYaml(value, { flow: true }).trim();

/** Generates cluster.yaml from the Terraform output `quorate` alone. */
export function initialClusterYaml(
  { name = DEFAULT_NAME, endpoint, machines }: TerraformOutputs,
  kubernetesVersion: string,
): string {
  const has = (wanted: string) => machines.some(({ role }) => role === wanted);
  const balancer = has('loadbalancer')
    ? '# HAProxy and keepalived on dedicated machines.\n  loadBalancer: { type: haproxy }'
    : '# Your own load balancer. With haproxy, the control planes hold the endpoint as a virtual IP.\n  loadBalancer: { type: external }';
  const etcd = has('etcd') ? '  etcd: { topology: external }\n' : '';
  return `# A cluster for quorate. Preview changes: quorate plan. Apply them: quorate up
apiVersion: quorate/v1alpha1
kind: Cluster
metadata:
  name: ${inline(name)}
spec:
  # Version of all machines. Upgrade one minor version at a time.
  kubernetesVersion: ${kubernetesVersion}
  controlPlaneEndpoint: ${writeYaml(endpoint).trim()}
  ${balancer}
${etcd}  machines:
${machines.map((machine) => `    - ${inline(machine)}\n`).join('')}`;
}
