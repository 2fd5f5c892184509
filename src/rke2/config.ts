// RKE2's config.yaml for the machines of a cluster.yaml. A server without `server:` starts a new cluster, also when the
// machine is reinstalled years later. So every file sets it, and steps.ts starts the cluster by other means.
import { QuorateError } from '../core/errors.ts';
import { writeYaml } from '../core/formats/yaml.ts';
import { hostPort } from '../core/network/host-port.ts';
import { kubeletLabels, nodeTaints } from '../node/kubelet/node-labels.ts';
import { nodeAddresses, podSubnets, serviceSubnets } from '../spec/network/dual-stack.ts';
import type { ExtraArgs } from '../spec/settings/component-settings.ts';
import { type ClusterSpec, isNode, type MachineSpec, type Networking } from '../spec/types.ts';

export const CONFIG_DIRECTORY = '/etc/rancher/rke2';

/** Machines join at this port of a server. */
const SUPERVISOR_PORT = 9345;

/** Hardening that RKE2 knows by name. */
export const PROFILES = ['cis'] as const;
export type Rke2Profile = (typeof PROFILES)[number];

/** Canal is flannel with network policies, and RKE2's default. */
const POD_NETWORKS: Readonly<Record<Networking['cni'], string>> = {
  flannel: 'canal',
  cilium: 'cilium',
  none: 'none',
};

/** RKE2's services: a server is a control plane with an etcd member. */
export type Service = 'server' | 'agent';

export function serviceOf({ role }: MachineSpec): Service {
  return role === 'control-plane' ? 'server' : 'agent';
}

export function joinUrl({ endpoint }: ClusterSpec): string {
  return `https://${hostPort(endpoint.host, SUPERVISOR_PORT)}`;
}

/** The machines that run RKE2. Throws SPEC_UNSUPPORTED for external etcd, MACHINE_NOT_FOUND and USAGE for `names`. */
export function rke2Machines(spec: ClusterSpec, names: readonly string[]): readonly MachineSpec[] {
  if (spec.etcd.topology === 'external') {
    throw new QuorateError(
      'SPEC_UNSUPPORTED',
      'quorate renders RKE2 only for clusters with etcd on the control planes',
      {
        hint: 'set etcd.topology to stacked, or split the roles by hand: https://docs.rke2.io/install/server_roles',
      },
    );
  }
  const nodes = spec.machines.filter(isNode);
  for (const name of names) {
    if (nodes.some((node) => node.name === name)) continue;
    if (spec.machines.some((machine) => machine.name === name))
      throw new QuorateError('USAGE', `${name} is a load balancer, which does not run RKE2`, { hint: 'leave it out' });
    throw new QuorateError('MACHINE_NOT_FOUND', `there is no machine ${name} in cluster ${spec.name}`);
  }
  return names.length === 0 ? nodes : nodes.filter(({ name }) => names.includes(name));
}

/** The text of config.yaml. It has no secret: the token is in a file of its own. */
export function rke2Config(spec: ClusterSpec, machine: MachineSpec, profile?: Rke2Profile): string {
  const service = serviceOf(machine);
  const labels = Object.entries(kubeletLabels(machine)).map(([key, value]) => `${key}=${value}`);
  const fields = {
    server: joinUrl(spec),
    'token-file': `${CONFIG_DIRECTORY}/token`,
    'node-name': machine.name,
    'node-ip': nodeAddresses(machine),
    ...(service === 'server' ? serverFields(spec) : {}),
    'node-label': orAbsent(labels),
    'node-taint': orAbsent(taintsOf(machine)),
    profile,
  };
  return `# ${CONFIG_DIRECTORY}/config.yaml of ${machine.name}, a node of ${spec.name} (rke2-${service})\n${writeYaml(fields)}`;
}

/** RKE2 refuses a server whose networks differ from those of the others. */
function serverFields({ endpoint, certSANs, networking, ...spec }: ClusterSpec): object {
  return {
    'tls-san': [...new Set([endpoint.host, ...certSANs])],
    cni: POD_NETWORKS[networking.cni],
    'cluster-cidr': podSubnets(networking),
    'service-cidr': serviceSubnets(networking),
    'cluster-domain': networking.dnsDomain,
    'kube-apiserver-arg': flagsOf(spec.apiServer?.extraArgs),
    'kube-controller-manager-arg': flagsOf(spec.controllerManager?.extraArgs),
    'kube-scheduler-arg': flagsOf(spec.scheduler?.extraArgs),
    'etcd-arg': flagsOf(spec.etcd.extraArgs),
  };
}

function flagsOf(args: ExtraArgs = {}): readonly string[] | undefined {
  return orAbsent(Object.entries(args).flatMap(([name, value]) => [value].flat().map((one) => `${name}=${one}`)));
}

const ROLE_TAINT = 'node-role.kubernetes.io/control-plane';

/** RKE2 reserves servers with CriticalAddonsOnly alone, which its own charts tolerate. */
function taintsOf(machine: MachineSpec): readonly string[] {
  return nodeTaints(machine)
    .filter((taint) => taint.key !== ROLE_TAINT || machine.taints.includes(taint))
    .map(({ key, value, effect }) => `${key}${value === undefined ? '' : `=${value}`}:${effect}`);
}

function orAbsent<T>(list: readonly T[]): readonly T[] | undefined {
  return list.length === 0 ? undefined : list;
}
