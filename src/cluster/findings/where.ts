// Where a finding is. Pure.

/** One machine (`'w1'`), or several, each of which may have the cause (`['w1', 'w2']`). Rarely: MachineRoles. */
export type Where = string | readonly string[] | MachineRoles;

/** For the few findings whose machines play different parts, such as the two ends of a broken path. */
export interface MachineRoles {
  /** The finding's log and command are for this machine. */
  readonly machine?: string;
  /** The cause may be on any of these, or between them. Default: `machine`. */
  readonly machines?: readonly string[];
  /**
   * The fault shows on these. Default: `machines`.
   * Example: a DaemonSet without any ready pod shows on every node, but no node is suspected.
   */
  readonly seenOn?: readonly string[];
  /** `machines` fail to reach these. */
  readonly targets?: readonly string[];
}

interface Located {
  readonly where?: Where;
}

export function rolesOf({ where = {} }: Located): MachineRoles {
  if (typeof where === 'string') return { machine: where };
  return 'length' in where ? { machines: where } : where;
}

/** Undefined for a list of machines, even for a list of one. */
export const machineOf = (finding: Located): string | undefined => rolesOf(finding).machine;

/** The machines that may have the cause. */
export function machinesOf(finding: Located): readonly string[] {
  const { machine, machines } = rolesOf(finding);
  return machines ?? (machine ? [machine] : []);
}

/** The machines on which the fault shows. Empty: the whole cluster. */
export const scopeOf = (finding: Located): readonly string[] => rolesOf(finding).seenOn ?? machinesOf(finding);
