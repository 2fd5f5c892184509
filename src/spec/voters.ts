// Majorities of voters (etcd FAQ, "What is failure tolerance?").

/** The number of voters that must be up for etcd to serve requests. */
export function quorum(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

/** Voters that may fail at the same time. */
export function failureTolerance(voters: number): number {
  return Math.max(0, voters - quorum(voters));
}

/** "An etcd cluster probably should have no more than seven nodes" (etcd FAQ): each write waits for a majority. */
export const MAX_VOTERS = 7;
