// Decides what is judged: Services, sets of members, and workloads that no Service selects.
import type { ObjectName } from '../findings.ts';
import type { RecordedService, Recording } from '../recording.ts';
import {
  type Cluster,
  type Group,
  indexCluster,
  itemsOf,
  keyOf,
  type MemberSet,
  memo,
  type Subject,
  selectedBy,
  servingPods,
  staysOnNode,
  workloadsOf,
} from './cluster.ts';
import { append } from './maps.ts';
import { isPerNode, memberSetOf, memberSets, ownSign } from './patterns.ts';

export const METRICS = /metric|health|prom|probe|pprof|telemetry|monitor|debug/;

type More = Pick<Subject, 'service' | 'set' | 'needsPrimary' | 'isDetail' | 'namedBy'>;

export function isExposed({ type, external }: RecordedService): boolean {
  return type === 'LoadBalancer' || type === 'NodePort' || (type !== 'ExternalName' && external !== undefined);
}

function addSubject(cluster: Cluster, name: ObjectName, groups: readonly Group[], more: More): Subject {
  const isAccepted = groups.every(({ workload }) => workload.accepted !== undefined);
  const owner = groups[0]?.workload ?? cluster.namespaces.get(name.namespace ?? '');
  const accepted = more.service?.accepted ?? (isAccepted ? owner?.accepted : undefined);
  const subject = { name, groups, serving: servingPods(groups).length, accepted, ...more };
  for (const group of groups) group.subjects.push(subject);
  cluster.subjects.push(subject);
  return subject;
}

/** The set that all the groups belong to. */
function setAround(groups: readonly Group[]): MemberSet | undefined {
  const set = groups[0] && memberSetOf(groups[0]);
  return groups.every((group) => memberSetOf(group) === set) ? set : undefined;
}

function addServices(cluster: Cluster): void {
  const { recording } = cluster;
  const routes = [...itemsOf(recording, 'ingresses'), ...itemsOf(recording, 'routes')];
  const routed = new Set(routes.flatMap(({ backends }) => backends));
  const named = new Set([...routed, ...cluster.groups.flatMap(({ spec }) => spec.calls ?? [])]);
  const all = itemsOf(recording, 'services').map((service) => {
    const groups = selectedBy(cluster, service);
    return { service, groups, set: setAround(groups) };
  });
  const addressed = new Map<MemberSet, Group[]>();
  for (const { groups, set } of all) if (set && groups.length === 1) append(addressed, set, groups[0] as Group);
  for (const { service, groups, set } of all) {
    const { namespace, name, ports = [] } = service;
    const isUsed = named.has(keyOf(service)) || isExposed(service);
    const isForMetrics =
      /-metrics$/.test(name) || (ports.length > 0 && ports.every((port) => METRICS.test(port.name ?? '')));
    const isLocal = service.internalTrafficPolicy === 'Local' && !isExposed(service) && !routed.has(keyOf(service));
    const servesItsNode = (group: Group) => isPerNode(group) || (isLocal && staysOnNode(group.workload));
    const isDetail = (isForMetrics && !isUsed) || (groups.length > 0 && groups.every(servesItsNode));
    const more =
      set === undefined || isDetail ? { isDetail } : roleIn(set, groups, isUsed, new Set(addressed.get(set)).size);
    const subject = addSubject(cluster, { kind: 'Service', namespace, name }, more.set?.groups ?? groups, {
      service,
      ...more,
    });
    cluster.services.set(keyOf(service), subject);
  }
}

/** What a Service is to the set whose members it selects. `addressed`: how many members have their own Service. */
function roleIn(set: MemberSet, groups: readonly Group[], isUsed: boolean, addressed: number): More {
  if (groups.length === set.groups.length) return { set };
  if (groups.every((group) => set.primary.includes(group))) return { set, needsPrimary: true };
  if (set.primary.length > 0 && groups.length + 1 === set.groups.length) return { isDetail: !isUsed };
  const isOneWorkload = set.name === groups[0]?.workload.name;
  if (groups.length === 1) return { isDetail: addressed > 1 || !isOneWorkload };
  return isOneWorkload ? {} : { set };
}

const members = memo(
  (cluster: Cluster) =>
    new Map(memberSets(cluster).flatMap(({ groups }) => groups.map((one) => [keyOf(one.spec), one]))),
);

/** The members that a client names, by their own name or Service. A client that names three of a set can choose. */
export const namedMembers = memo((client: Group): Group[] => {
  const { cluster, spec, workload } = client;
  if (!spec.calls || workload.controller === 'job' || ownSign(workload)?.pattern === 'monitoring') return [];
  const alone = spec.calls.filter((key) => !spec.callsAny?.includes(key));
  const own = alone.map((key) => cluster.services.get(key)).filter((one) => one?.isDetail && !one.groups[1]);
  const keys = [...(spec.callsPods ?? []), ...own.flatMap((one) => one?.groups.map((g) => keyOf(g.spec)) ?? [])];
  const named = [...new Set(keys)].flatMap((key) => members(cluster).get(key) ?? []);
  const fellows = (member: Group) => named.filter((one) => memberSetOf(one) === memberSetOf(member)).length;
  return named.filter((member) => memberSetOf(member) !== memberSetOf(client) && fellows(member) < 3);
});

export function buildModel(recording: Recording): Cluster {
  const cluster = indexCluster(recording);
  addServices(cluster);
  for (const set of memberSets(cluster))
    if (subjectOfSet(set) === undefined)
      addSubject(cluster, set.name, set.groups, { set, needsPrimary: set.primary.length > 0 });
  for (const workload of workloadsOf(cluster)) {
    const isCovered = workload.groups.some(
      (group) => isPerNode(group) || group.subjects.some(({ isDetail }) => !isDetail),
    );
    if (!isCovered && !staysOnNode(workload) && workload.controller !== 'job')
      addSubject(cluster, workload.name, workload.groups, {});
  }
  for (const client of cluster.groups)
    for (const member of namedMembers(client).filter(({ subjects }) => !subjects.some(({ namedBy }) => namedBy))) {
      const { namespace, name } = member.spec;
      addSubject(cluster, { kind: 'Pod', namespace, name }, [member], { namedBy: client.workload });
    }
  return cluster;
}

export function subjectOfSet(set: MemberSet): Subject | undefined {
  const all = set.groups[0]?.subjects.filter((subject) => subject.set === set) ?? [];
  return all.find(({ needsPrimary }) => needsPrimary) ?? all[0];
}

/** The subject that speaks for a Service. */
export function judgedFor(subject: Subject): Subject | undefined {
  if (!subject.isDetail) return subject;
  const set = setAround(subject.groups);
  return set && subjectOfSet(set);
}
