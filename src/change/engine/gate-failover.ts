// The quorum gate's second question: would the machines that stay up work together? Pure.
import { describeRisk } from '../../cluster/failover/describe.ts';
import { isByDesign, type Loss, type Outage, outageAfter } from '../../cluster/failover/outage.ts';
import { canProbe, type ProbedPath, topologyOf } from '../../cluster/failover/topology.ts';
import type { Observation } from '../../cluster/observed.ts';
import { QuorateError } from '../../core/errors.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Disruption } from '../plan/toolbox.ts';

/** The outage that the loss would add. `leaves`: the members give up their votes too. */
export function addedOutage(spec: ClusterSpec, observed: Observation, loss: Loss, leaves = false): Outage | undefined {
  const now = topologyOf(spec, observed);
  const voters = now.voters.filter(({ name }) => !(leaves && loss.machines.includes(name)));
  const paths = observed.inspection?.paths?.filter((path) => path.state === 'blocked' || canProbe(spec, path)) ?? [];
  const blocked = paths.filter(({ state }) => state === 'blocked');
  const after = (closed: readonly ProbedPath[]) => outageAfter({ ...now, voters }, closed, loss);
  const outage = after(blocked);
  // The restart of a member that is down costs no vote, and a single voter has no alternative.
  const costsVote = now.voters.length > 1 && now.voters.some(({ name, isUp }) => isUp && loss.machines.includes(name));
  if (outage?.stops === 'writes') return costsVote ? outage : undefined;
  if (costsVote && after(paths.filter(({ state }) => state !== 'open'))?.stops === 'writes')
    return { stops: 'writes', why: 'this is assumed, because the paths between the other members could not be probed' };
  // What is already down may be what the step repairs. A removal has taken its API server out before.
  if (leaves || outageAfter(now, blocked, { machines: [] }) !== undefined || isByDesign(now, loss)) return undefined;
  return outage;
}

/** ETCD_QUORUM_AT_RISK or API_SERVERS_AT_RISK, if the step would cause an outage. */
export function failoverRefusal(
  spec: ClusterSpec,
  observed: Observation,
  title: string,
  { machine, kind, isOff }: Disruption,
): QuorateError | undefined {
  if (kind === 'promote') return undefined;
  const machines = [machine];
  const outage = addedOutage(spec, observed, { machines, keepsBalancers: !isOff }, kind === 'remove');
  if (outage === undefined) return undefined;
  return new QuorateError(
    outage.stops === 'writes' ? 'ETCD_QUORUM_AT_RISK' : 'API_SERVERS_AT_RISK',
    `${title} on ${machine}: ${describeRisk({ machines, ...outage })}`,
    { hint: 'repair that first: quorate diagnose; then run the same command again', data: { machine, ...outage } },
  );
}
