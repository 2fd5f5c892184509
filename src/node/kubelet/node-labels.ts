import { ZONE_LABEL } from '../../spec/settings/applications.ts';
import { evictionLabels } from '../../spec/settings/eviction.ts';
import type { MachineSpec, Taint } from '../../spec/types.ts';

const ROLE_LABELS: Readonly<Record<MachineSpec['role'], readonly string[]>> = {
  // Some charts still select nodes by the old role name.
  'control-plane': ['control-plane', 'master', 'etcd'],
  worker: ['worker'],
  etcd: ['etcd'],
  loadbalancer: [],
};

export const EXCLUDE_FROM_LOAD_BALANCERS = 'node.kubernetes.io/exclude-from-external-load-balancers';
/** The label's value on a node that quorate is rebooting. */
export const EXCLUDED_FOR_REBOOT = 'quorate-reboot';
/** Its value on a drained node that has withdrawn its BGP routes. It lasts as long as the cordon. */
export const EXCLUDED_FOR_DRAIN = 'quorate-drain';

function ownLabels(machine: MachineSpec): Record<string, string> {
  return { ...(machine.zone ? { [ZONE_LABEL]: machine.zone } : {}), ...machine.labels };
}

/** Keep ordinary pods away from control planes. */
const CONTROL_PLANE_TAINTS: readonly Taint[] = [
  { key: 'CriticalAddonsOnly', value: 'true', effect: 'NoExecute' },
  { key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' },
];

/** True for control planes that run only the cluster's own pods. */
function isReserved({ role, takesWorkloads }: MachineSpec): boolean {
  return role === 'control-plane' && !takesWorkloads;
}

/** All labels of a node. Kubelets may not set `node-role.kubernetes.io/…` themselves (NodeRestriction). */
export function nodeLabels(machine: MachineSpec): Readonly<Record<string, string>> {
  const roles = ROLE_LABELS[machine.role].map((role) => [`node-role.kubernetes.io/${role}`, 'true']);
  const excluded = isReserved(machine) ? { [EXCLUDE_FROM_LOAD_BALANCERS]: '' } : {};
  return { ...Object.fromEntries(roles), ...excluded, ...evictionLabels(machine), ...ownLabels(machine) };
}

/** Labels that the kubelet sets when it registers, so that they count for the first pod. */
export function kubeletLabels(machine: MachineSpec): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(ownLabels(machine)).filter(([key]) => mayKubeletSet(key)));
}

// See IsKubeletLabel in k8s.io/kubernetes pkg/kubelet/apis/well_known_labels.go.
const KUBELET_LABELS = /^(topology\.kubernetes\.io\/(zone|region)|node\.kubernetes\.io\/instance-type)$/;
const KUBELET_NAMESPACES = /(^|\.)(kubelet|node)\.kubernetes\.io$/;
const RESERVED_NAMESPACES = /(^|\.)(kubernetes|k8s)\.io$/;

function mayKubeletSet(key: string): boolean {
  const namespace = key.includes('/') ? key.slice(0, key.indexOf('/')) : '';
  if (!RESERVED_NAMESPACES.test(namespace)) return true;
  return KUBELET_LABELS.test(key) || KUBELET_NAMESPACES.test(namespace);
}

export function nodeTaints(machine: MachineSpec): readonly Taint[] {
  return isReserved(machine) ? withOwnTaints(CONTROL_PLANE_TAINTS, machine) : machine.taints;
}

/**
 * Taints that a node registers with. Control planes that run workloads also get them, and `up` removes them: otherwise
 * changing that setting would change the kubelet's configuration and restart it.
 */
export function registrationTaints(machine: MachineSpec): readonly Taint[] {
  return machine.role === 'control-plane' ? withOwnTaints(CONTROL_PLANE_TAINTS, machine) : machine.taints;
}

/** The API refuses a node with two taints of one key and effect. */
function withOwnTaints(taints: readonly Taint[], machine: MachineSpec): readonly Taint[] {
  return [...taints.filter((taint) => !machine.taints.some((own) => isSameTaint(own, taint))), ...machine.taints];
}

type TaintId = { readonly key: string; readonly effect: string };

export function isSameTaint(a: TaintId, b: TaintId): boolean {
  return a.key === b.key && a.effect === b.effect;
}

/** Labels and taints that would keep workloads and load balancer traffic off a control plane that runs workloads. */
export function unwantedLabelsAndTaints(
  machine: MachineSpec,
  present: Readonly<Record<string, string>> = {},
): {
  readonly labels: readonly string[];
  readonly taints: readonly Taint[];
} {
  if (!machine.takesWorkloads) return { labels: [], taints: [] };
  return {
    labels: [EXCLUDE_FROM_LOAD_BALANCERS].filter(
      (key) => !(key in machine.labels) && present[key] !== EXCLUDED_FOR_DRAIN,
    ),
    taints: CONTROL_PLANE_TAINTS.filter((taint) => !machine.taints.some((own) => isSameTaint(own, taint))),
  };
}
