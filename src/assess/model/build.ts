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

/** A client that names this many members of a set can choose among them. */
const MEMBERS_FOR_A_CHOICE = 3;

/** What a subject is to its clients. Without any field, one of its pods is enough. */
type Role = Pick<Subject, 'set' | 'needsPrimary' | 'isAuxiliary'>;
type Traits = Role & Pick<Subject, 'service' | 'namedBy'>;

/** A Service, and the pods that it selects. */
interface Selection {
  readonly service: RecordedService;
  readonly groups: readonly Group[];
  /** The set that all these pods belong to. */
  readonly set: MemberSet | undefined;
}

interface ServiceUsage {
  /** The keys of the Services behind an Ingress or a route. */
  readonly routed: ReadonlySet<string>;
  /** The keys of the Services that pods name in their settings. */
  readonly called: ReadonlySet<string>;
  readonly membersWithOwnService: ReadonlyMap<MemberSet, readonly Group[]>;
}

export function isExposed({ type, external }: RecordedService): boolean {
  return type === 'LoadBalancer' || type === 'NodePort' || (type !== 'ExternalName' && external !== undefined);
}

function addSubject(cluster: Cluster, name: ObjectName, groups: readonly Group[], traits: Traits): Subject {
  const isAccepted = groups.every(({ workload }) => workload.accepted !== undefined);
  const owner = groups[0]?.workload ?? cluster.namespaces.get(name.namespace ?? '');
  const accepted = traits.service?.accepted ?? (isAccepted ? owner?.accepted : undefined);
  const subject = { name, groups, serving: servingPods(groups).length, accepted, ...traits };
  for (const group of groups) group.subjects.push(subject);
  cluster.subjects.push(subject);
  return subject;
}

/** The set that all the groups belong to. */
function commonSet(groups: readonly Group[]): MemberSet | undefined {
  const set = groups[0] && memberSetOf(groups[0]);
  return groups.every((group) => memberSetOf(group) === set) ? set : undefined;
}

function usageOf({ recording, groups: clients }: Cluster, selections: readonly Selection[]): ServiceUsage {
  const routes = [...itemsOf(recording, 'ingresses'), ...itemsOf(recording, 'routes')];
  const membersWithOwnService = new Map<MemberSet, Group[]>();
  for (const { groups, set } of selections) {
    if (set && groups.length === 1) append(membersWithOwnService, set, groups[0] as Group);
  }
  return {
    routed: new Set(routes.flatMap(({ backends }) => backends)),
    called: new Set(clients.flatMap(({ spec }) => spec.calls ?? [])),
    membersWithOwnService,
  };
}

function hasOutsideClients(service: RecordedService, usage: ServiceUsage): boolean {
  return isExposed(service) || usage.routed.has(keyOf(service));
}

function hasClients(service: RecordedService, usage: ServiceUsage): boolean {
  return hasOutsideClients(service, usage) || usage.called.has(keyOf(service));
}

function isForMetrics({ name, ports = [] }: RecordedService): boolean {
  return name.endsWith('-metrics') || (ports.length > 0 && ports.every((port) => METRICS.test(port.name ?? '')));
}

/** Each pod of the Service has clients only on its own node. */
function isNodeLocal({ service, groups }: Selection, usage: ServiceUsage): boolean {
  const hasLocalTraffic = service.internalTrafficPolicy === 'Local' && !hasOutsideClients(service, usage);
  const servesItsNode = (group: Group) => isPerNode(group) || (hasLocalTraffic && staysOnNode(group.workload));
  return groups.length > 0 && groups.every(servesItsNode);
}

function roleOf(selection: Selection, usage: ServiceUsage): Role {
  const { service, set } = selection;
  if (isForMetrics(service) && !hasClients(service, usage)) return { isAuxiliary: true };
  if (isNodeLocal(selection, usage)) return { isAuxiliary: true };
  return set === undefined ? { isAuxiliary: false } : roleInSet(set, selection, usage);
}

function roleInSet(set: MemberSet, { service, groups }: Selection, usage: ServiceUsage): Role {
  const selectsAllMembers = groups.length === set.groups.length;
  if (selectsAllMembers) return { set };

  const selectsPrimary = groups.every((group) => set.primary.includes(group));
  if (selectsPrimary) return { set, needsPrimary: true };

  const selectsStandbys = set.primary.length > 0 && groups.length === set.groups.length - 1;
  if (selectsStandbys) return { isAuxiliary: !hasClients(service, usage) };

  const spansWorkloads = set.name !== groups[0]?.workload.name;
  if (groups.length === 1) {
    const hasServicePerMember = new Set(usage.membersWithOwnService.get(set)).size > 1;
    return { isAuxiliary: hasServicePerMember || spansWorkloads };
  }
  return spansWorkloads ? { set } : {};
}

function addServices(cluster: Cluster): void {
  const selections = itemsOf(cluster.recording, 'services').map((service): Selection => {
    const groups = selectedBy(cluster, service);
    return { service, groups, set: commonSet(groups) };
  });
  const usage = usageOf(cluster, selections);
  for (const selection of selections) {
    const { service } = selection;
    const role = roleOf(selection, usage);
    const name: ObjectName = { kind: 'Service', namespace: service.namespace, name: service.name };
    const groups = role.set?.groups ?? selection.groups;
    cluster.services.set(keyOf(service), addSubject(cluster, name, groups, { service, ...role }));
  }
}

const membersByPod = memo((cluster: Cluster): ReadonlyMap<string, Group> => {
  const members = memberSets(cluster).flatMap(({ groups }) => groups);
  return new Map(members.map((member) => [keyOf(member.spec), member]));
});

/** The keys of the pods that a client names without an alternative, directly or by the Service of a single pod. */
function podsNamedBy({ cluster, spec }: Group): string[] {
  const { calls = [], callsAny = [], callsPods = [] } = spec;
  const behindServices = calls
    .filter((key) => !callsAny.includes(key))
    .flatMap((key) => cluster.services.get(key) ?? [])
    .filter(({ isAuxiliary, groups }) => isAuxiliary && groups.length === 1)
    .flatMap(({ groups }) => groups.map((group) => keyOf(group.spec)));
  return [...new Set([...callsPods, ...behindServices])];
}

/** The members of other sets that a client depends on, because it names them. */
export const namedMembers = memo((client: Group): Group[] => {
  const { cluster, spec, workload } = client;
  if (!spec.calls || workload.controller === 'job' || ownSign(workload)?.pattern === 'monitoring') return [];
  const members = podsNamedBy(client).flatMap((key) => membersByPod(cluster).get(key) ?? []);
  return members.filter((member) => {
    const set = memberSetOf(member);
    const hasChoice = members.filter((other) => memberSetOf(other) === set).length >= MEMBERS_FOR_A_CHOICE;
    return set !== memberSetOf(client) && !hasChoice;
  });
});

function addSetsWithoutService(cluster: Cluster): void {
  for (const set of memberSets(cluster)) {
    if (subjectOfSet(set) !== undefined) continue;
    addSubject(cluster, set.name, set.groups, { set, needsPrimary: set.primary.length > 0 });
  }
}

function addRemainingWorkloads(cluster: Cluster): void {
  const hasOwnSubject = ({ subjects }: Group) => subjects.some(({ isAuxiliary }) => !isAuxiliary);
  for (const workload of workloadsOf(cluster)) {
    if (workload.controller === 'job' || staysOnNode(workload)) continue;
    if (workload.groups.some((group) => isPerNode(group) || hasOwnSubject(group))) continue;
    addSubject(cluster, workload.name, workload.groups, {});
  }
}

function addNamedMembers(cluster: Cluster): void {
  for (const client of cluster.groups) {
    for (const member of namedMembers(client)) {
      const isAdded = member.subjects.some(({ namedBy }) => namedBy !== undefined);
      if (isAdded) continue;
      const { namespace, name } = member.spec;
      addSubject(cluster, { kind: 'Pod', namespace, name }, [member], { namedBy: client.workload });
    }
  }
}

export function buildModel(recording: Recording): Cluster {
  const cluster = indexCluster(recording);
  addServices(cluster);
  addSetsWithoutService(cluster);
  addRemainingWorkloads(cluster);
  addNamedMembers(cluster);
  return cluster;
}

export function subjectOfSet(set: MemberSet): Subject | undefined {
  const all = set.groups[0]?.subjects.filter((subject) => subject.set === set) ?? [];
  return all.find(({ needsPrimary }) => needsPrimary) ?? all[0];
}

/** The subject whose result stands for a Service. For a Service of standbys, that is the database's main Service. */
export function representativeOf(subject: Subject): Subject | undefined {
  if (!subject.isAuxiliary) return subject;
  const set = commonSet(subject.groups);
  return set && subjectOfSet(set);
}
