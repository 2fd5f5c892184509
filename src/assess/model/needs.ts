// What each subject needs, as far as the objects name it, and whose pause no client notices.

import { resolverOf } from '../collect/hosts.ts';
import type { Options } from '../findings.ts';
import { isExposed, namedMembers, representativeOf, subjectOfSet } from './build.ts';
import { type Cluster, type Group, isSeen, itemsOf, keyOf, memo, type Node, type Subject } from './cluster.ts';
import { isDns } from './control-plane/clients.ts';
import { addressesOf, nodeAt } from './control-plane/layout.ts';
import { type Entry, entriesOf, servesHostPort } from './entries.ts';
import { append } from './maps.ts';
import { mainImage, memberSets, ownSign, type Sign } from './patterns.ts';
import { labelOf } from './scheduler/selectors.ts';
import { volumesOf } from './scheduler/volumes.ts';
import { leaseWebhooks, webhooksByService } from './webhooks.ts';

export function isResolver({ groups: [group], service, name }: Subject): boolean {
  return (
    group !== undefined &&
    isDns(group) &&
    (!service || /^(kube-dns|coredns|rke2-coredns-rke2-coredns)$/.test(name.name))
  );
}

const resolvers = memo(({ subjects }: Cluster) => subjects.filter(isResolver));
const hostResolver = memo(({ recording }: Cluster) => resolverOf(recording));

type Servers = { nodes: Node[]; subjects: Subject[] };

/** The nodes and Services behind hosts that the group names. */
export function serversAt({ cluster, spec }: Group, hosts: readonly string[]): Servers {
  const targets = hosts.flatMap((host) => {
    const address = addressesOf(cluster, host)[0] ?? host;
    const resolve = (one: string) => hostResolver(cluster)(one, spec.namespace);
    return resolve(host) ?? resolve(address) ?? { node: (nodeAt(cluster, host) ?? nodeAt(cluster, address))?.name };
  });
  return {
    nodes: targets.flatMap(({ node = '' }) => cluster.nodes.get(node) ?? []),
    subjects: targets.flatMap(({ services = [] }) => services.flatMap((key) => cluster.services.get(key) ?? [])),
  };
}

/** What serves the group's volumes. */
export const serversOf = memo((group: Group): Servers => {
  const { cluster, spec } = group;
  const { servers, drivers } = volumesOf(group);
  const { nodes, subjects } = serversAt(group, [...servers, ...(spec.servers ?? [])]);
  const sets =
    drivers.length === 0 ? [] : memberSets(cluster).filter((set) => drivers.some((one) => set.drivers?.test(one)));
  return { nodes, subjects: [...subjects, ...sets.flatMap((set) => subjectOfSet(set) ?? [])] };
});

export const isMonitoring = ({ groups: [group] }: Subject): boolean =>
  !!group && ownSign(group.workload)?.pattern === 'monitoring';

const graphOf = memo((cluster: Cluster) => {
  const [needs, neededBy] = [new Map<Subject, Subject[]>(), new Map<Subject, Subject[]>()];
  for (const subject of cluster.subjects) {
    if (subject.isAuxiliary) continue;
    const called = subject.groups
      .flatMap(({ spec }) => spec.calls ?? [])
      .flatMap((key) => cluster.services.get(key) ?? []);
    const isOwn = (other: Subject) => other.groups[0]?.workload === subject.groups[0]?.workload;
    const members = subject.groups.flatMap(namedMembers).flatMap((one) => one.subjects.filter((s) => s.namedBy));
    const others = [...called, ...members, ...subject.groups.flatMap((group) => serversOf(group).subjects)]
      .flatMap((other) => representativeOf(other) ?? [])
      // Applications run without their monitoring.
      .filter((other) => other.groups.length > 0 && !isOwn(other) && (isMonitoring(subject) || !isMonitoring(other)));
    needs.set(subject, [...new Set([...others, ...(called.length > 0 ? resolvers(cluster) : [])])]);
    for (const other of new Set(others)) append(neededBy, other, subject);
  }
  return { needs, neededBy };
});

/** The subjects, and all that they need. */
export function withNeeds(cluster: Cluster, subjects: Iterable<Subject>): Set<Subject> {
  const all = new Set(subjects);
  for (const subject of all) for (const other of graphOf(cluster).needs.get(subject) ?? []) all.add(other);
  return all;
}

export function dependentsOf(cluster: Cluster, subject: Subject): readonly Subject[] {
  return graphOf(cluster).neededBy.get(subject) ?? [];
}

/** Each entry with all that it needs, and the reverse. */
export const chainsOf = memo((cluster: Cluster) => {
  const links = new Map<Entry, Set<Subject>>();
  const entries = new Map<Subject, Entry[]>();
  for (const entry of entriesOf(cluster)) {
    links.set(entry, withNeeds(cluster, [...entry.backends, ...entry.fronts]));
    for (const subject of links.get(entry) ?? []) append(entries, subject, entry);
  }
  return { links, entries };
});

/** A Service that the entry leads to or calls, and that has no pods. One without a selector leads elsewhere. */
export function withoutPods(cluster: Cluster, entry: Entry): Subject | undefined {
  const calls = [...withNeeds(cluster, entry.backends)].flatMap(({ groups }) => groups[0]?.spec.calls ?? []);
  return [...entry.backends, ...entry.fronts, ...calls.flatMap((key) => cluster.services.get(key) ?? [])].find(
    ({ groups, service, accepted }) => !groups[0] && service?.selector && !service.externalName && !accepted,
  );
}

const webhookServices = memo(
  ({ recording }: Cluster) => new Set(itemsOf(recording, 'webhooks').map(({ service }) => service)),
);
const CONTROLLER_NAME = /(^|[-/])(operator|controllers?|provisioner|autoscaler|controller-manager)$/;

/**
 * Whether no application calls the subject, as with a webhook or an operator. Where Services were not seen, the ports
 * of its pods stand in for them.
 */
function hasNoClients({ service, groups, name }: Subject, cluster: Cluster): boolean {
  if (!service && isSeen(cluster.recording, 'services', name.namespace)) return true;
  const ports = service ? service.ports : groups.flatMap(({ spec }) => spec.ports ?? []);
  const isForHooks = ports?.every((port) => /webhook|metric|health|prom/.test(port.name ?? '')) === true;
  const isOperator = groups.every(({ spec }) => /\w[-/]operator$/.test(mainImage(spec)));
  if (!service) return isOperator || isForHooks || name.name.endsWith('-operator');
  return !isExposed(service) && (isOperator || webhookServices(cluster).has(keyOf(service)) || isForHooks);
}

/** The general signs of a controller. */
function controllerSign({ spec, workload }: Group): string | undefined {
  if (spec.electsLeader) return 'it elects a leader';
  const names = [workload.name.name, mainImage(spec), labelOf(spec.labels, 'app.kubernetes.io/component') ?? ''];
  return names.some((name) => CONTROLLER_NAME.test(name)) ? 'it is named as a controller' : undefined;
}

/** Set if no client notices a pause of the subject. `unseen`: the kind of object that could show a client. */
export function pauseOf(cluster: Cluster, subject: Subject): (Sign & { unseen?: string | undefined }) | undefined {
  const unless = (kind: 'ingresses' | 'webhooks', sign: Sign) => {
    const needed = subject.service ? kind : 'services';
    const names = { ingresses: 'Ingresses', webhooks: 'webhooks', services: 'Services' };
    return isSeen(cluster.recording, needed, subject.name.namespace) ? sign : { ...sign, unseen: names[needed] };
  };
  const [group] = subject.groups;
  if (group === undefined) return undefined;
  const own = ownSign(group.workload);
  const isNeeded = chainsOf(cluster).entries.has(subject) || webhooksByService(cluster).has(subject);
  if (isNeeded || isResolver(subject) || leaseWebhooks(cluster).some(({ backend }) => backend === subject))
    return undefined;
  if (own?.pattern === 'controller') return own;
  // With several replicas, its owner wants it to survive.
  if (own !== undefined)
    return own.pattern === 'monitoring' && subject.serving < 2 ? unless('ingresses', own) : undefined;
  const isCalled = dependentsOf(cluster, subject).length > 0;
  if (isCalled || subject.set || group.spec.claims || servesHostPort(group) || !hasNoClients(subject, cluster))
    return undefined;
  if (subject.service && webhookServices(cluster).has(keyOf(subject.service)))
    return subject.serving < 2 ? { pattern: 'controller', sign: 'its webhook does not reject pods' } : undefined;
  const sign = controllerSign(group);
  return sign ? unless('webhooks', { pattern: 'controller', sign: `${sign}, and no client was found` }) : undefined;
}

const selections = memo((_: Cluster) => new Map<string, ReadonlySet<unknown>>());

/** The names of the subjects that the chosen namespaces need. */
export function neededByNamespaces(cluster: Cluster, { namespaces = [] }: Options): ReadonlySet<unknown> {
  return selections(cluster).getOrInsertComputed(namespaces.join(), () => {
    const isChosen = ({ namespace = '' }: { namespace?: string }) => namespaces.includes(namespace);
    const entries = entriesOf(cluster).filter(({ routes }) => routes.some(isChosen));
    const chosen = [
      ...cluster.subjects.filter(({ name }) => isChosen(name)),
      ...entries.flatMap((one) => [...one.backends, ...one.fronts]),
    ];
    return new Set([...withNeeds(cluster, chosen)].map(({ name }) => name));
  });
}
