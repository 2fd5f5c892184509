// Components that elect a leader, and their Leases in kube-system. Imports nothing, because the dashboard uses it.

/** Component names by Lease name. */
const PROGRAMS: Readonly<Record<string, string>> = {
  'kube-controller-manager': 'kube-controller-manager',
  'kube-scheduler': 'kube-scheduler',
  'cilium-operator-resource-lock': 'cilium-operator',
};

/** Undefined for any other Lease. */
export function componentOfLease(name = ''): string | undefined {
  return PROGRAMS[name];
}

/** Holders are `machine_UUID`, or `machine-random` for Cilium's operator. */
export function machineOfHolder(identity = ''): string {
  return identity.includes('_') ? identity.replace(/_.*/, '') : identity.replace(/-[a-z0-9]{10}$/, '');
}

/** The leases that kube-scheduler and kube-controller-manager elect their leaders with. */
export const COMPONENT_LEASES = ['kube-controller-manager', 'kube-scheduler'] as const;
