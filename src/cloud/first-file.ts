// Writes the first cluster.yaml for machines that Terraform created.
import { writeYaml } from '../core/formats/yaml.ts';
import { APPLICATION_FAILOVER_YAML } from '../spec/init.ts';
import { FENCING_YAML, NEW_UNHEALTHY } from '../spec/settings/fencing.ts';
import { SECURITY_DEFAULTS, SECURITY_DEFAULTS_YAML } from '../spec/settings/security-defaults.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../spec/versions/releases.ts';
import { type Edit, valueAt } from '../spec/yaml/edit.ts';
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
${more.join('')}${APPLICATION_FAILOVER_YAML}${FENCING_YAML}${SECURITY_DEFAULTS_YAML}  machines:
${machines.map((machine) => `    - ${inline(machine)}\n`).join('')}`;
}

/** The settings of `quorate init` that a module's cluster.yaml does not mention. */
export function missingDefaults(text: string): readonly Edit[] {
  const security = Object.entries(SECURITY_DEFAULTS).flatMap(([section, fields]): Edit[] =>
    Object.entries(fields).map(([field, value]) => ({ path: ['spec', section, field], value })),
  );
  // Without nodeLocal, short timings would turn an outage of the load balancer into one of the applications.
  const isEndpointNeeded = valueAt(text, ['spec', 'loadBalancer', 'nodeLocal']) === false;
  const isAdopted = valueAt(text, ['spec', 'adopted']) !== undefined;
  const failover = isEndpointNeeded || isAdopted ? [] : [{ path: ['spec', 'applicationFailover'], value: 'fast' }];
  const fencing = isAdopted ? [] : [{ path: ['spec', 'fencing', 'unhealthy'], value: NEW_UNHEALTHY }];
  return [...failover, ...fencing, ...security].filter(({ path }) => valueAt(text, path) === undefined);
}
