// What is down already, and therefore appears in no scenario.
import type { ObjectName } from '../../findings.ts';
import {
  type Cluster,
  isSeen,
  itemsOf,
  keyOf,
  memo,
  type Node,
  replicasOf,
  type Subject,
  servingPods,
  WORKLOAD_KINDS,
  workloadsOf,
} from '../cluster.ts';
import type { Remedy, RiskDraft } from '../effects.ts';
import { type Entry, entriesOf } from '../entries.ts';
import { nameOf, recover, repair } from '../fixes/remedies.ts';
import { neededBy } from '../patterns.ts';

/** Completes "It …". */
export function whyDown({ name, set, serving, groups, needsPrimary, isAuxiliary }: Subject): string | undefined {
  const shouldRun = groups.some(
    ({ workload, spec }) => workload.controller !== 'job' && !spec.noStatus && replicasOf(workload) > 0,
  );
  if (isAuxiliary || !shouldRun) return undefined;
  if (serving === 0) return name.kind === 'Pod' ? 'is not ready' : 'has no ready pod';
  if (set?.pattern === 'majority' && serving < neededBy(set))
    return `has no majority: ${serving} of ${set.size} members are ready`;
  if (set?.pattern === 'sharded' && serving < set.size) return `has only ${serving} of its ${set.size} shards`;
  return set && needsPrimary && servingPods(set.primary).length === 0 ? 'has no ready primary' : undefined;
}

/**
 * Why a route leads nowhere. One working backend is enough, because others, such as ALB's actions, need not be
 * Services. A Service whose selector finds no pod does not count as working.
 */
export function whyUnbacked(cluster: Cluster, { kind, backends, missing }: Entry): string | undefined {
  const isEmpty = ({ groups, service }: Subject) =>
    groups.length === 0 &&
    service?.selector !== undefined &&
    service.type !== 'ExternalName' &&
    isSeen(cluster.recording, 'pods', service.namespace) &&
    !scaledToZero(cluster).has(service.namespace);
  if (kind === 'service' || backends.size + missing.size === 0 || ![...backends].every(isEmpty)) return undefined;
  const [empty] = backends;
  return empty
    ? `has no pod behind Service ${keyOf(empty.name)}`
    : `leads to Service ${[...missing][0]}, which does not exist`;
}

/** Namespaces with a workload that is switched off on purpose. */
const scaledToZero = memo(({ recording }: Cluster) => {
  const all = [...itemsOf(recording, 'deployments'), ...itemsOf(recording, 'statefulSets')];
  return new Set(all.filter(({ replicas }) => replicas === 0).map(({ namespace }) => namespace));
});

function down(subject: ObjectName, message: string, accepted?: string, ...remedies: Remedy[]): RiskDraft {
  const rest = accepted === undefined ? { remedies } : { accepted, remedies: [] };
  return { code: 'already-down', severity: 'critical', subject, message, ...rest };
}

/** Workloads whose controller could not create a pod. */
function withoutPods(cluster: Cluster): RiskDraft[] {
  const { recording, namespaces } = cluster;
  const running = new Set(workloadsOf(cluster).map(({ name }) => `${name.kind} ${keyOf(name)}`));
  return (['Deployment', 'StatefulSet'] as const).flatMap((kind) =>
    itemsOf(recording, WORKLOAD_KINDS[kind]).flatMap(({ namespace, name, replicas, ready, accepted }) => {
      const id = `${kind} ${namespace}/${name}`;
      if (!replicas || ready !== 0 || running.has(id)) return [];
      return down({ kind, namespace, name }, `${id} has no ready pod`, accepted ?? namespaces.get(namespace)?.accepted);
    }),
  );
}

const notReady = ({ name, recorded: { reason } }: Node) => `node ${name} is not ready${reason ? `: ${reason}` : ''}`;

export function downNow(cluster: Cluster): RiskDraft[] {
  const nodes = [...cluster.nodes.values()].filter(({ ready }) => !ready);
  return [
    ...entriesOf(cluster).flatMap((entry) => {
      const [why, [route]] = [whyUnbacked(cluster, entry), entry.routes];
      if (why === undefined || route === undefined) return [];
      const { hosts: _, ...subject } = route;
      return down(subject, `${entry.name} ${why}`, cluster.namespaces.get(route.namespace ?? '')?.accepted);
    }),
    ...cluster.subjects.flatMap((subject) => {
      const [why, { name, accepted, groups }] = [whyDown(subject), subject];
      return why ? down(name, `${nameOf(subject)} ${why}`, accepted, ...repair(groups)) : [];
    }),
    ...withoutPods(cluster),
    ...nodes.map((node) => ({
      ...down({ kind: 'Node', name: node.name }, notReady(node), undefined, recover(node)),
      code: 'node-not-ready',
    })),
  ];
}
