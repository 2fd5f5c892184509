// A quorum that cannot be seen from this host. Imports nothing, so the page of the dashboard can use it.

type Votes = Record<'up' | 'voters' | 'needed' | 'survives', number>;

/** `unreachable`: the number of voters that could not be asked. */
export function isQuorumUnknown(
  { quorum, leader }: { readonly quorum: Votes; readonly leader?: object },
  unreachable: number,
): boolean {
  // Members that respond and have no leader show that the quorum is lost.
  if (quorum.survives >= 0 || (quorum.up > 0 && leader === undefined)) return false;
  return quorum.up + unreachable >= quorum.needed;
}

export function describeUnknownQuorum({ up, voters, needed }: Omit<Votes, 'survives'>): string {
  return `${up} of ${voters} etcd voters seen, ${needed} needed; those on unreachable machines may still be running`;
}
