// What quorate does with a surveyed cluster, and what it leaves alone. Pure.

import { indexCluster } from '../assess/model/cluster.ts';
import { isKubeProxy, isPodNetwork } from '../assess/model/control-plane/clients.ts';
import { hostPort } from '../core/network/host-port.ts';
import { abbreviateNames } from '../core/text.ts';
import { adoptionLevelOf, isOurs } from '../spec/owners.ts';
import type { AdoptionLevel, ClusterSpec, Role } from '../spec/types.ts';
import { endpointOf } from './cluster-file.ts';
import type { AdoptionFinding } from './finding.ts';
import { findingsOf } from './findings.ts';
import type { Survey } from './surveyed.ts';

export interface Ability {
  readonly what: string;
  readonly command: string;
  /** The ids of the findings that stop it, or `level`. */
  readonly stoppedBy: readonly string[];
}

export interface AdoptionReport {
  readonly cluster: string;
  readonly id: string;
  readonly level: AdoptionLevel;
  readonly kubernetesVersion: string;
  readonly endpoint?: string;
  readonly etcdTopology: ClusterSpec['etcd']['topology'];
  readonly machines: readonly { name: string; role: Role; address: string; reached: boolean }[];
  readonly abilities: readonly Ability[];
  readonly leftAlone: readonly string[];
  readonly findings: readonly AdoptionFinding[];
}

const KUBEADM_FAULTS = [
  'api-unreadable',
  'kubeadm-config-missing',
  'stray-manifest',
  'kubeadm-differs',
  'kubeadm-refuses',
  'kubeadm-unchecked',
];

/** What, its command, and the findings that stop it. */
const ABILITIES: readonly (readonly [string, string, readonly string[]])[] = [
  ['show status and health', 'quorate status', []],
  ['back up on schedule, and restore', 'quorate backup save', ['etcd-unreadable']],
  ['rehearse a restore', 'quorate backup rehearse', ['version-unsupported']],
  ['renew certificates', 'quorate certs check', ['ca-key-missing']],
  ['maintain etcd', 'quorate etcd status', ['etcd-unreadable']],
  ['run failure drills', 'quorate drill list', ['api-unreadable', 'version-unsupported']],
  ['upgrade through kubeadm', 'quorate upgrade', ['level', 'version-unsupported', 'rpm-packages', ...KUBEADM_FAULTS]],
  [
    'add and replace machines',
    'quorate plan',
    ['level', 'ca-key-missing', 'version-unsupported', 'member-loopback', ...KUBEADM_FAULTS],
  ],
  [
    'add or change the endpoint',
    'quorate plan',
    ['level', 'ca-key-missing', 'api-unreadable', 'kubeadm-config-missing'],
  ],
];

export function adoptionReport(
  survey: Survey,
  spec: ClusterSpec,
  more: readonly AdoptionFinding[] = [],
): AdoptionReport {
  const findings = findingsOf(survey, spec, more);
  const level = adoptionLevelOf(spec);
  const present = [...findings.map(({ id }) => id), ...(level === 'manage' ? [] : ['level'])];
  const endpoint = endpointOf(survey);
  return {
    cluster: spec.name,
    id: survey.id,
    level,
    kubernetesVersion: survey.version,
    endpoint: endpoint && hostPort(endpoint.host, endpoint.port),
    etcdTopology: spec.etcd.topology,
    machines: survey.machines.map(({ name, role, address, facts }) => ({
      name,
      role,
      address,
      reached: facts !== undefined,
    })),
    abilities: ABILITIES.map(([what, command, ids]) => ({
      what,
      command,
      stoppedBy: ids.filter((id) => present.includes(id)),
    })),
    leftAlone: leftAlone(survey, spec),
    findings,
  };
}

const KUBEADM_PODS = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];

function leftAlone(survey: Survey, spec: ClusterSpec): readonly string[] {
  const layouts = survey.machines.flatMap(({ facts }) => facts?.layout ?? []);
  const workloads = survey.api ? indexCluster(survey.api.recording).groups.map(({ workload }) => workload) : [];
  const named = (what: string, names: readonly string[]) =>
    names.length === 0 ? what : `${what} (${abbreviateNames([...new Set(names)])})`;
  const ownPods = layouts
    .flatMap(({ staticPods }) => Object.keys(staticPods))
    .filter((name) => !KUBEADM_PODS.includes(name));
  const hasBalancer = !spec.endpoint.isDirect && !isOurs(spec, 'balancer');
  return [
    named(
      'the container runtime',
      layouts.flatMap(({ runtime }) => runtime?.name ?? []),
    ),
    named(
      'the pod network',
      workloads.filter(isPodNetwork).map(({ name }) => name.name),
    ),
    workloads.some(isKubeProxy) ? "the Corefile, kube-proxy's mode and your add-ons" : 'the Corefile and your add-ons',
    ...(hasBalancer ? [`what serves ${spec.endpoint.authority}`] : []),
    ...(ownPods.length > 0 ? [named('your static pods', ownPods)] : []),
    layouts.some(({ apiServer }) => apiServer?.encryptionFile)
      ? 'CAs, keys and the encryption of Secrets'
      : 'CAs and keys',
    'labels, taints, the firewall and kernel settings',
  ];
}
