// The defaults that an earlier quorate did not have. To change a default, add a row here (docs/adr/0036-defaults.md).
import type { SpecView } from './checks/view.ts';
import { DEFAULTS, SERVICE_OFFSETS } from './defaults.ts';
import { nthAddress, parseIPv4 } from './network/cidr.ts';
import { splitEndpoint } from './syntax.ts';
import { SET_BY_CILIUM } from './upstream/cilium.ts';
import { recommendedContainerd } from './versions/release-components.ts';
import { withVPrefix } from './versions/versions.ts';
import { ownValue } from './yaml/values.ts';

export interface ChangedDefault {
  /** Below spec, with dots. */
  readonly field: string;
  /** What an omitted field used to mean, and still means in a stored copy. In a ClusterSpec, this value is absent. */
  readonly former: unknown;
  /** The default. `file` has those of the rows above. Undefined: it does not fit the file, which gets `former`. */
  readonly value: (file: SpecView) => unknown;
  /** What the owner of a running cluster notices, for the plan. Absent: a running cluster keeps its value. */
  readonly effect?: string;
  /** The value is a state of the machines, which a restore does not rewind. */
  readonly isOfMachines?: true;
}

export const CHANGED_DEFAULTS: readonly ChangedDefault[] = [
  {
    field: 'networking.cni',
    former: 'flannel',
    // Local machines share the CPUs of one host.
    value: (file) =>
      file.machines.some(({ driver }) => driver === 'ssh') && !defiesCilium(file) ? 'cilium' : undefined,
    isOfMachines: true,
  },
  {
    field: 'networking.allowedSources',
    former: ['0.0.0.0/0', '::/0'],
    value: () => [],
    effect: 'only the cluster and its mesh can connect to pod IPs and ClusterIPs',
    isOfMachines: true,
  },
  {
    field: 'networking.unenforcedPolicies',
    former: 'accept',
    // With every pod network, because an omitted one may turn out to be flannel.
    value: () => 'refuse',
    effect: 'while the pod network is flannel, the API refuses new NetworkPolicies; existing ones stay',
  },
  {
    field: 'versions.runc',
    former: 'v1.5.2',
    value: () => DEFAULTS.runc,
    effect: 'security fixes; each node is drained once',
    isOfMachines: true,
  },
  {
    field: 'versions.containerd',
    former: 'v2.4.1',
    value: ({ spec }) => recommendedContainerd(withVPrefix(spec.kubernetesVersion ?? '')),
    // No effect, because it would downgrade a running cluster.
    isOfMachines: true,
  },
  {
    field: 'loadBalancer.nodeLocal',
    former: false,
    value: () => true,
    effect: 'nodes stay Ready while the endpoint is down',
    isOfMachines: true,
  },
  {
    field: 'applicationFailover',
    former: 'default',
    // Without nodeLocal, short timings would turn an outage of the load balancer into one of the applications.
    value: (file) => (file.spec.loadBalancer?.nodeLocal && !hasOwnNodeTimings(file) ? 'fast' : undefined),
    effect:
      'new pods leave a dead node after 37 s unless they alone may write a volume, and connections to it fail within 30 s',
  },
  {
    field: 'fencing.unhealthy',
    former: {},
    value: () => DEFAULTS.unhealthy,
    effect: 'a fence watcher also restarts a machine whose disk hangs, or whose Node stays NotReady',
  },
  {
    field: 'security.podSecurity',
    former: { enforce: 'privileged', audit: 'privileged' },
    value: ({ spec: { apiServer } }) =>
      /\bPodSecurity\b/.test(
        JSON.stringify([apiServer?.admission, apiServer?.extraArgs?.['disable-admission-plugins']]),
      )
        ? undefined
        : DEFAULTS.podSecurity,
    effect: 'the API refuses new pods that could take over their machine',
  },
  {
    field: 'security.longLivedTokens',
    former: true,
    value: ({ spec }) => (setsAny(spec.apiServer?.extraArgs, TOKEN_FLAGS) ? undefined : false),
    effect: "a pod's token expires after an hour, so programs must read its file again",
  },
  {
    field: 'kubelet.seccompDefault',
    former: false,
    value: () => true,
    effect:
      "new containers without a seccomp profile get the runtime's, which blocks calls such as unshare and io_uring",
  },
  {
    field: 'kubelet.podPidsLimit',
    former: -1,
    value: () => DEFAULTS.podPidsLimit,
    effect: 'a new pod cannot have more processes and threads than this',
  },
  {
    field: 'allowSchedulingOnControlPlanes',
    former: false,
    value: ({ machines, areRolesKnown }) => areRolesKnown && !machines.some(({ role }) => role === 'worker'),
    // No effect, because the first worker must not evict the pods of the control planes.
  },
  {
    field: 'services.addresses',
    former: [],
    value: (file) => (canRun(file, /metallb|kube-vip|purelb/) ? freeServiceRange(file) : undefined),
    effect: 'MetalLB gives these addresses to Services of type LoadBalancer',
  },
  {
    field: 'storage.local',
    former: false,
    value: (file) => canRun(file, /local-path/),
    effect: 'claims without a StorageClass get a directory on a node',
  },
  {
    field: 'storage.keepDeleted',
    former: 'none',
    value: ({ spec }) => (spec.storage?.local ? DEFAULTS.keepDeleted : undefined),
    effect: 'the data of a deleted local volume stays on its node for this long',
  },
];

const TOKEN_FLAGS = ['service-account-extend-token-expiration'];

function setsAny(settings: unknown, names: readonly string[]): boolean {
  return names.some((name) => ownValue(settings, [name]) !== undefined);
}

function defiesCilium({ spec }: SpecView): boolean {
  const sysctls = (spec.hostSysctls ?? []).flatMap((entry) => Object.entries(entry?.values ?? {}));
  return sysctls.some(([key, value]) => Object.hasOwn(SET_BY_CILIUM, key) && SET_BY_CILIUM[key] !== String(value));
}

/** Half of the owner's timings and half of ours could mark healthy nodes NotReady. */
function hasOwnNodeTimings({ spec, machines }: SpecView): boolean {
  const kubelets = [spec.kubelet, ...machines.map(({ draft }) => draft.kubelet)];
  return (
    setsAny(spec.controllerManager?.extraArgs, ['node-monitor-grace-period', 'node-monitor-period']) ||
    kubelets.some((kubelet) => setsAny(kubelet, ['nodeLeaseDurationSeconds', 'nodeStatusUpdateFrequency']))
  );
}

/**
 * Whether an add-on for applications fits. Only the owner of real hosts knows which addresses are free, and which
 * disks may hold volumes. `rivals`: entries of spec.addons that do the same job.
 */
function canRun({ spec, machines }: SpecView, rivals: RegExp): boolean {
  const isOpen = (role: unknown) =>
    role === 'worker' || (role === 'control-plane' && spec.allowSchedulingOnControlPlanes);
  return (
    machines.some(({ driver, role, draft }) => driver === 'local' && isOpen(role) && !draft.taints?.length) &&
    spec.cloud === undefined &&
    !spec.addons?.some((entry) => rivals.test(`${entry?.name} ${entry?.chart}`))
  );
}

function freeServiceRange({ spec, machines, machineNetwork, vip }: SpecView): readonly string[] | undefined {
  if (machineNetwork === undefined || spec.services?.bgp !== undefined) return undefined;
  const previous = (spec.previousEndpoints ?? []).map((old) => String(ownValue(old, ['endpoint']) ?? old));
  const taken = [vip, ...machines.map(({ address }) => address), ...previous.map((old) => splitEndpoint(old).host)];
  const [first, last] = SERVICE_OFFSETS;
  const offsets = taken.map((address) => (parseIPv4(address ?? '') ?? 0) - machineNetwork.first);
  if (offsets.some((offset) => offset >= first && offset <= last)) return undefined;
  return [SERVICE_OFFSETS.map((offset) => nthAddress(machineNetwork, offset)).join('-')];
}
