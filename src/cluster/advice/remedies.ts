// What each general repair changes. Evidence says where it lies, and only a repair that changes that place is advised.

/** Where a fault lies. */
export type Place =
  | 'processes'
  /** Links, routes, mounts, sysctls and /run: a boot sets them up again. */
  | 'kernel'
  /** The data of containerd, the kubelet and the pod network. */
  | 'node-state'
  /** quorate's binaries, where no timestamp shows a change. */
  | 'programs'
  /** The files, binaries, units and rules that quorate has set on a machine. */
  | 'managed-settings'
  | 'missing-objects'
  | 'edited-objects'
  // No general repair changes the rest: the owner's files, firewall and disks, the network, and users' objects.
  | 'host'
  | 'network'
  | 'users-objects';

const UP = ['managed-settings', 'missing-objects'] as const;
const REBOOT = ['processes', 'kernel'] as const;
const REPAIR = [...REBOOT, 'node-state', 'programs'] as const;

/** The cheapest first. */
const CHANGES = {
  up: UP,
  'restore-objects': [...UP, 'edited-objects'],
  reboot: REBOOT,
  repair: REPAIR,
  rebuild: [...REPAIR, 'managed-settings'],
} as const satisfies Readonly<Record<string, readonly Place[]>>;

export type Remedy = keyof typeof CHANGES;

export function changes(remedy: Remedy, place: Place): boolean {
  return CHANGES[remedy].some((one) => one === place);
}

export function cheapestRemedy(place: Place): Remedy | undefined {
  return (Object.keys(CHANGES) as Remedy[]).find((remedy) => changes(remedy, place));
}

/** No machine is at fault, so none is compared or repaired. */
export const isInApi = (place: Place | undefined): boolean => place?.endsWith('-objects') === true;
