// Which cgroup controllers a host lacks, and what may be the cause. scripts/lib/cgroups.sh prints it.

import { type Rows, recordsOf } from '../../core/processes/script.ts';

export interface MissingCgroups {
  readonly controllers: readonly string[];
  /** Controllers that are in a v1 hierarchy, even if it is not mounted here. */
  readonly inV1: readonly string[];
  /** Those about cgroups: `cgroup_disable=memory`. */
  readonly kernelArguments: readonly string[];
  readonly isContainer: boolean;
  /** A file that shows which boot loader the host has. */
  readonly bootFile?: string;
}

export interface CgroupFacts {
  readonly cgroup: 'v1' | 'v2';
  /** Absent if the host has every controller that pods need. */
  readonly missingCgroups?: MissingCgroups;
}

/** `records`: the fields of each `cgroup` record after that word. */
export function parseCgroupFacts(records: Rows): CgroupFacts {
  const words = (kind: string) => recordsOf(records)(kind).flat();
  const cgroup = words('version')[0] === 'v2' ? 'v2' : 'v1';
  if (words('missing').length === 0) return { cgroup };
  const missingCgroups = {
    controllers: words('missing'),
    inV1: words('hierarchy'),
    // They become part of a command.
    kernelArguments: words('argument').filter((argument) => /^[\w.=,]+$/.test(argument)),
    isContainer: words('container').length > 0,
    bootFile: words('boot')[0],
  };
  return { cgroup, missingCgroups };
}
