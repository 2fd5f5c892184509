// What `quorate diagnose` finds in a cluster, as findings of its adoption.

import { type DriverOptions, openFleet } from '../change/open/open-fleet.ts';
import type { PublishedSituation } from '../cluster/findings/views.ts';
import { inspectCluster } from '../cluster/observe/inspect-cluster.ts';
import { observe } from '../cluster/observe/observe.ts';
import { hasReadApi, type Observation } from '../cluster/observed.ts';
import type { Context } from '../core/context.ts';
import { ifPresent, isPresent } from '../core/reading.ts';
import { judgeCluster } from '../diagnosis/judge.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { type AdoptionFinding, blocker, fault } from './finding.ts';

/** Changes nothing. Throws only ABORTED. */
export async function diagnosisFindings(
  ctx: Context,
  spec: ClusterSpec,
  options: DriverOptions,
): Promise<readonly AdoptionFinding[]> {
  const fleet = openFleet(ctx, spec, options);
  const seen = await observe(ctx, fleet, { skipPins: true });
  const observed = await inspectCluster(ctx, fleet, seen, ['workloads', 'paths', 'network', 'kubelets']);
  return findingsOfDiagnosis(spec, observed);
}

export function findingsOfDiagnosis(spec: ClusterSpec, observed: Observation): readonly AdoptionFinding[] {
  // A host whose etcd is a service may have no etcdctl yet. The API shows that etcd works.
  if (!isPresent(observed.etcd) && hasReadApi(observed)) return [];
  // The survey names the machines that cannot be used. What `up` repairs comes with the adoption.
  const isUsable = (name: string) => observed.machines[name]?.facts && !observed.machines[name].facts.foreign;
  return judgeCluster(spec, { observed })
    .situations.filter(({ machine, needsUp }) => !needsUp && (!machine || isUsable(machine)))
    .map((situation) => {
      const { id, title, found, command, does, kind } = situation;
      // The API then reads, and takes no writes.
      const make = id === 'etcd-nospace' ? blocker : fault;
      const next = kind === 'repair' ? command : `${command} (${does})`;
      return make(reportedId(situation, observed), `${title}: ${found.join('; ')}`, next);
    });
}

/** Scripts know some situations by the report's own names. */
function reportedId({ id, machine }: PublishedSituation, { kube }: Observation): string {
  if (id === 'etcd-stuck-learner') return 'member-learner';
  if (id === 'etcd-member-lost') return machine === undefined ? 'member-without-node' : 'member-down';
  const isUnready = ifPresent(kube)?.nodes.some(({ name, ready }) => name === machine && !ready);
  return id === 'node-broken' && isUnready ? 'node-not-ready' : id;
}
