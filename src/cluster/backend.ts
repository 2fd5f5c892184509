// How a cluster is read. quorate knows the names that it gave; in a kubeadm cluster it has to find them. Pure.
import { ifPresent } from '../core/reading.ts';
import { FORMED_PATH } from '../node/paths.ts';
import { KUBELET_CONF_PATH } from '../pki/names.ts';
import { byBackend } from '../spec/owners.ts';
import { type ClusterSpec, type MachineSpec, machinesOf } from '../spec/types.ts';
import { placeMembers } from './etcd/placement.ts';
import type { Observation } from './observed.ts';

interface ClusterBackend {
  /** quorate's own credentials on a control plane, in the order in which to try them. */
  readonly adminKubeconfigs: readonly string[];
  readonly placeMembers: typeof placeMembers;
  /** Whether the cluster has served before. */
  hasFormed(spec: ClusterSpec, machines: Observation['machines']): boolean;
  /** The machines that quorate removes once cluster.yaml omits them. Undefined: unknown. */
  managedMachines(kube: Observation['kube']): readonly MachineSpec[] | undefined;
}

/** kubeadm's super-user kubeconfig: it works even when the cluster's RBAC does not. */
const SUPER_ADMIN = '/etc/kubernetes/super-admin.conf';

export const clusterBackend = byBackend<ClusterBackend>({
  own: {
    adminKubeconfigs: [SUPER_ADMIN],
    placeMembers: (_spec, etcd) => etcd,
    hasFormed: hasServed,
    managedMachines: (kube) => (ifPresent(kube)?.unreadableRecord ? [] : ifPresent(kube)?.record?.machines),
  },
  kubeadm: {
    // kubeadm writes super-admin.conf only on the first control plane, and only since v1.29.
    adminKubeconfigs: [SUPER_ADMIN, '/etc/kubernetes/admin.conf'],
    placeMembers,
    hasFormed: () => true,
    managedMachines: () => [],
  },
});

/** True if a machine has the marker file of a formed cluster, or a worker has joined. */
function hasServed(spec: ClusterSpec, machines: Observation['machines']): boolean {
  const has = (path: string, name: string) => machines[name]?.facts?.files[path] !== undefined;
  return (
    machinesOf(spec, 'worker').some(({ name }) => has(KUBELET_CONF_PATH, name)) ||
    Object.keys(machines).some((name) => has(FORMED_PATH, name))
  );
}
