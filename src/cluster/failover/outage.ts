// What stops if some machines fail. Status, health, the dashboard and the quorum gate all use this answer. Pure.
import { quorum } from '../etcd/quorum.ts';
import type { Path, Topology } from './topology.ts';

export interface Outage {
  /** writes: etcd has no quorum. api: no API server has etcd. endpoint: clients do not get to an API server. */
  readonly stops: 'writes' | 'api' | 'endpoint';
  readonly why: string;
}

export interface Loss {
  readonly machines: readonly string[];
  /** Only their etcd members and API servers stop. */
  readonly keepsBalancers?: boolean;
}

/** `cp2 does not reach port 2380 of cp3` */
export function describePath({ from, to, port }: Path): string {
  return port === undefined ? `VRRP from ${from} does not reach ${to}` : `${from} does not reach port ${port} of ${to}`;
}

/** Undefined if clients can still write through the endpoint. */
export function outageAfter(topology: Topology, blocked: readonly Path[], loss: Loss): Outage | undefined {
  const isLeft = ({ name, isUp }: Topology['voters'][number]) => isUp && !loss.machines.includes(name);
  const voters = topology.voters.filter(isLeft).map(({ name }) => name);
  const reaches = (kind: Path['kind'], from: string, to: string) => among(blocked, kind, [from], [to]).length === 0;
  // One direction is enough: a member reads from the stream that it opens, and posts its own messages (etcd, rafthttp).
  const followersOf = (leader: string) =>
    voters.filter((name) => reaches('etcd-peer', name, leader) || reaches('etcd-peer', leader, name));
  const needed = quorum(topology.voters.length);
  if (voters.length < needed) return { stops: 'writes', why: `etcd would have ${voters.length} of ${needed} votes` };
  const cuts = among(blocked, 'etcd-peer', voters, voters);
  const electable = voters.filter((name) => followersOf(name).length >= needed);
  if (electable.length === 0) return outage('writes', cuts);

  const servers = topology.apiServers.filter(isLeft);
  if (servers.length === 0) return { stops: 'api', why: `no ${other(loss)}API server is ready` };
  // Any of them may win the election.
  for (const leader of incumbentOr(electable, [topology.leader])) {
    const serving = servers.flatMap(({ name, members }) =>
      (members?.some((one) => followersOf(leader).includes(one) && reaches('etcd-client', name, one)) ?? true)
        ? name
        : [],
    );
    if (serving.length === 0) {
      const clients = among(
        blocked,
        'etcd-client',
        servers.map(({ name }) => name),
        voters,
      );
      return outage('api', [...clients, ...cuts], `--etcd-servers names no ${other(loss)}healthy member`);
    }
    const found = endpointOutage(topology, blocked, loss, serving);
    if (found !== undefined) return found;
  }
  return undefined;
}

function endpointOutage(
  topology: Topology,
  blocked: readonly Path[],
  loss: Loss,
  serving: readonly string[],
): Outage | undefined {
  const { endpointMachine, vipHolders } = topology;
  if (endpointMachine !== undefined && loss.machines.includes(endpointMachine))
    return { stops: 'endpoint', why: `the endpoint is the address of ${endpointMachine}` };
  if (topology.balancers.length === 0) return undefined;
  const running = topology.balancers.filter(
    ({ name, isUp }) => isUp && (loss.keepsBalancers || !loss.machines.includes(name)),
  );
  const faults = topology.balancers.flatMap(({ faults = [] }) => faults.map(({ text }) => text));
  const because = faults.length === 0 ? '' : ` (${faults.join(', ')})`;
  if (running.length === 0)
    return { stops: 'endpoint', why: `no ${other(loss)}load balancer can take the virtual IP${because}` };
  const names = running.map(({ name }) => name);
  const connected = running.flatMap(({ name, failing }) =>
    serving.some((server) => !failing.includes(server) && among(blocked, 'api', [name], [server]).length === 0)
      ? name
      : [],
  );
  const candidates = topology.hasHealthChecks ? connected : names;
  const [holder, ...standbys] = incumbentOr(candidates, vipHolders);
  if (holder === undefined || !connected.includes(holder))
    return outage(
      'endpoint',
      among(blocked, 'api', names, serving),
      `the load balancers see no ${other(loss)}API server as up${because}`,
    );
  if (vipHolders.includes(holder)) {
    const why = `${[holder, ...standbys].join(' and ')} hold the virtual IP at once`;
    return standbys.length === 0 ? undefined : { stops: 'endpoint', why };
  }
  const [unheard] = among(blocked, 'vrrp', [holder], standbys);
  if (unheard) return { stops: 'endpoint', why: `${describePath(unheard)}, so both would take the virtual IP` };
  const closed = blocked.filter(({ kind, to }) => kind === 'endpoint' && to === holder);
  return closed.length === 0 ? undefined : outage('endpoint', closed);
}

const other = ({ machines }: Loss): string => (machines.length === 0 ? '' : 'other ');

/** Neither raft nor keepalived replaces an incumbent that works. */
function incumbentOr(candidates: readonly string[], incumbents: readonly (string | undefined)[]): readonly string[] {
  const staying = candidates.filter((name) => incumbents.includes(name));
  return staying.length > 0 ? staying : candidates;
}

function among(
  paths: readonly Path[],
  kind: Path['kind'],
  from: readonly string[],
  to: readonly string[],
): readonly Path[] {
  return paths.filter((path) => path.kind === kind && from.includes(path.from) && to.includes(path.to));
}

function outage(stops: Outage['stops'], causes: readonly Path[], otherwise = ''): Outage {
  return { stops, why: causes.map(describePath).join(', ') || otherwise };
}

/** True if the loss is an outage even with every component up and every path open, as with a single load balancer. */
export function isByDesign(topology: Topology, loss: Loss): boolean {
  const up = <C>(components: readonly C[]) => components.map((one) => ({ ...one, isUp: true, failing: [] }));
  const { voters, apiServers, balancers } = topology;
  const repaired = { voters: up(voters), apiServers: up(apiServers), balancers: up(balancers), vipHolders: [] };
  return outageAfter({ ...topology, ...repaired }, [], loss) !== undefined;
}
