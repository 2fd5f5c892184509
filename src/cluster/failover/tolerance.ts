// How many machines may fail, whichever they are. Pure.
import type { ClusterSpec } from '../../spec/types.ts';
import type { Observation } from '../observed.ts';
import { clusterView } from '../view/view.ts';
import { isByDesign, type Outage, outageAfter } from './outage.ts';
import { type ProbedPath, topologyOf } from './topology.ts';

export interface Risk extends Outage {
  /** The machines that would have to fail together. Empty: the outage has begun. */
  readonly machines: readonly string[];
  /** No repair removes it, only another topology. */
  readonly byDesign: boolean;
}

export interface Tolerance {
  /** Never more than etcd's votes allow; negative without a quorum. */
  readonly survives: number;
  /** false: `survives` holds only if paths are open that could not be probed. */
  readonly verified: boolean;
  /** The smallest losses that the votes would allow, and the cluster does not survive. */
  readonly risks: readonly Risk[];
  /** The paths that are blocked or unchecked. */
  readonly paths: readonly ProbedPath[];
}

export function toleranceOf(spec: ClusterSpec, observed: Observation): Tolerance {
  const { survives: byVotes } = clusterView(spec, observed).quorum;
  const paths = observed.inspection?.paths?.filter(({ state }) => state !== 'open') ?? [];
  const topology = topologyOf(spec, observed);
  const { voters, apiServers, balancers, endpointMachine = [] } = topology;
  if (byVotes <= 0 || apiServers.length === 0) return { survives: byVotes, verified: byVotes <= 0, risks: [], paths };
  const names = [
    ...new Set([...voters, ...apiServers, ...balancers].map(({ name }) => name).concat(endpointMachine)),
  ].sort();
  const toleranceWithout = (blocked: readonly ProbedPath[]): Pick<Tolerance, 'survives' | 'risks'> => {
    for (let size = 0; size <= byVotes; size++) {
      const risks = subsets(names, size).flatMap((machines) => {
        const outage = outageAfter(topology, blocked, { machines });
        return outage
          ? { machines, ...outage, byDesign: outage.stops !== 'writes' && isByDesign(topology, { machines }) }
          : [];
      });
      if (risks.length > 0) return { survives: Math.max(0, size - 1), risks };
    }
    return { survives: byVotes, risks: [] };
  };
  const found = toleranceWithout(paths.filter(({ state }) => state === 'blocked'));
  return { ...found, verified: paths.length === 0 || toleranceWithout(paths).survives === found.survives, paths };
}

function subsets(names: readonly string[], size: number): readonly (readonly string[])[] {
  if (size === 0) return [[]];
  return names.flatMap((name, index) => subsets(names.slice(index + 1), size - 1).map((rest) => [name, ...rest]));
}
