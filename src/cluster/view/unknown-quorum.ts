// A quorum that cannot be seen from this host. Imports nothing, so the page of the dashboard can use it.

export function describeUnknownQuorum({ up, voters, needed }: Record<'up' | 'voters' | 'needed', number>): string {
  return `${up} of ${voters} etcd voters seen, ${needed} needed; those on unreachable machines may still be running`;
}
