// How the pods of a workload make it available. The table corrects general signs, and an annotation corrects both.
import { quorum } from '../../cluster/etcd/quorum.ts';
import type { Pattern } from '../findings.ts';
import { AVAILABILITY_ANNOTATION, type Labels, type RecordedPod, type RecordedService } from '../recording.ts';
import {
  type Cluster,
  type Group,
  isMeantToStay,
  itemsOf,
  keyOf,
  type MemberSet,
  memo,
  replicasOf,
  selectedBy,
  selectGroups,
  servingPods,
  staysOnNode,
  type Workload,
  workloadsOf,
} from './cluster.ts';
import { budgetsOf } from './failures/budgets.ts';
import { KNOWN, type Known, SIDECAR_IMAGE, VOTING_PORT_NAME, VOTING_PORTS } from './known.ts';
import { append, sum } from './maps.ts';
import { HOSTNAME, labelOf, requirementsOf } from './scheduler/selectors.ts';

export interface Sign {
  readonly pattern: Pattern;
  readonly sign: string;
}

/** The values of the annotation. */
export const DECLARABLE: readonly Pattern[] = [
  'majority',
  'primary-standby',
  'sharded',
  'independent',
  'singleton',
  'per-node',
  'controller',
];

export function specOf({ groups }: Workload): RecordedPod {
  return (groups[0] as Group).spec;
}

/** The image of the application's container, without its registry and tag. */
export function mainImage({ images = [] }: RecordedPod): string {
  const image = images.find((one) => !SIDECAR_IMAGE.test(one)) ?? images[0] ?? '';
  return image.replace(/@.*|:[^/]*$/g, '').replace(/^[^/]*[.:][^/]*\//, '');
}

export function annotationOf(workload: Workload): string | undefined {
  return workload.recorded?.availability ?? specOf(workload).availability;
}

function declared(workload: Workload): Sign | undefined {
  const pattern = DECLARABLE.find((one) => one === annotationOf(workload));
  return pattern && { pattern, sign: `it has the annotation ${AVAILABILITY_ANNOTATION}` };
}

function hasLabels(labels: Labels, wanted: Labels): boolean {
  return Object.entries(wanted).every(([key, value]) =>
    value === '*' ? key in labels : labelOf(labels, key) === value,
  );
}

const knownGroup = memo(({ spec }: Group) => {
  const main = mainImage(spec);
  return { row: KNOWN.find(({ image, labels }) => (labels ? hasLabels(spec.labels, labels) : image?.test(main))) };
});

export function knownOf({ groups }: Workload): Known | undefined {
  return knownGroup(groups[0] as Group).row;
}

/** Workloads of one pod whose label or name has its node, with a sibling on another node. */
const perNodeSigns = memo((cluster: Cluster) => {
  const siblings = new Map<string, [Workload, Sign][]>();
  for (const workload of workloadsOf(cluster)) {
    const { labels, node, namespace, claims } = specOf(workload);
    if (!node || staysOnNode(workload) || replicasOf(workload) > 1) continue;
    const key = Object.keys(labels).find((one) => one !== HOSTNAME && labels[one] === node);
    const [stem, rest] = `${workload.name.name}-`.split(`-${node}-`);
    if (key === undefined && (rest === undefined || claims || isMeantToStay(cluster, specOf(workload)))) continue;
    const sign = key ? `its label ${key} names its node` : 'it is named after its node';
    append(siblings, `${namespace} ${key ?? stem}`, [workload, { pattern: 'per-node', sign }]);
  }
  const isSpread = (all: [Workload, Sign][]) => new Set(all.map(([one]) => specOf(one).node)).size > 1;
  return new Map([...siblings.values()].filter(isSpread).flat());
});

/** What the annotation, the table or the pod itself says, regardless of its Services and siblings. */
export function ownSign(workload: Workload): Sign | undefined {
  const known = knownOf(workload);
  return (
    declared(workload) ??
    (known && {
      pattern: known.pattern,
      sign: known.is ? `it is ${known.is}` : `it runs ${mainImage(specOf(workload))}`,
    }) ??
    perNodeSigns((workload.groups[0] as Group).cluster).get(workload)
  );
}

/** Its pods serve only their node, so nothing misses them when it is lost or drained. */
export const isPerNode = memo(({ workload }: Group): boolean => ownSign(workload)?.pattern === 'per-node');

const ROLE_KEY = /(role|leader|primary|master|active)$/i;
export const PRIMARY_VALUE = /^(primary|master|leader|active|true)$/i;

/**
 * The label that marks the primary, such as `role: master`. A template gives all pods the same labels, so a label that
 * differs is set by an operator.
 */
export function primaryLabel(groups: readonly Group[]): { key: string; primary: Group[] } | undefined {
  for (const key of new Set(
    groups.flatMap(({ spec }) => Object.keys(spec.labels).filter((one) => ROLE_KEY.test(one))),
  )) {
    const primary = groups.filter(({ spec }) => PRIMARY_VALUE.test(labelOf(spec.labels, key) ?? ''));
    if (primary.length < groups.length && sum(primary.map(({ pods }) => pods.length)) === 1) return { key, primary };
  }
  return undefined;
}

function hasIdentity(workload: Workload): boolean {
  return workload.controller === 'stateful' || (workload.controller === 'other' && !!specOf(workload).claims?.length);
}

function releaseOf({ namespace, labels }: RecordedPod): string | undefined {
  const [name, instance] = ['name', 'instance'].map((key) => labelOf(labels, `app.kubernetes.io/${key}`));
  return name && instance && `${namespace} ${name} ${instance}`;
}

/** Releases with a member that only votes, and has a workload of its own. */
const withArbiter = memo(
  ({ groups }: Cluster) =>
    new Set(
      groups.flatMap(
        ({ spec }) =>
          (/^(arbiter|witness)$/.test(labelOf(spec.labels, 'app.kubernetes.io/component') ?? '') && releaseOf(spec)) ||
          [],
      ),
    ),
);

/**
 * Finds sets whose members each have their own workload, such as the Deployments zk-1, zk-2 and zk-3. They have one pod
 * and the same image, and they name one another or a client lists them.
 */
const ensembles = memo((cluster: Cluster) => {
  const services = new Map(itemsOf(cluster.recording, 'services').map((one) => [keyOf(one), one]));
  const [behind, leaders] = [new Map<string, Workload[]>(), new Map<Workload, Workload>()];
  const single = (key: string) => {
    const [group, other] = services.has(key) ? selectedBy(cluster, services.get(key) as RecordedService) : [];
    return group && !other && replicasOf(group.workload) === 1 ? [group.workload] : [];
  };
  const named = (keys: readonly string[] = []) =>
    keys.flatMap((key) => behind.getOrInsertComputed(key, () => single(key)));
  // One image can serve several roles, so the names may differ only in a number or a letter.
  const kindOf = (one: Workload) =>
    `${mainImage(specOf(one))} ${keyOf(one.name).replace(/\d+|-([a-z]|one|two|three)$/g, '')}`;
  for (const { spec, workload } of cluster.groups) {
    const peers = named(spec.calls).filter((one) => named(specOf(one).calls).includes(workload));
    for (const list of [named(spec.callsAny), [workload, ...peers]])
      for (const one of list) {
        const first = list.find((other) => kindOf(other) === kindOf(one)) ?? one;
        const leader = leaders.get(first) ?? leaders.get(one) ?? first;
        if (first !== one) leaders.set(one, leader).set(first, leader);
      }
  }
  return leaders;
});

/** Workloads with the same key form a set. Undefined for pods that are interchangeable. */
function setKey(workload: Workload): unknown {
  const { recorded, groups, controller, name } = workload;
  const { pattern } = ownSign(workload) ?? {};
  if (controller === 'job' || pattern === 'per-node' || pattern === 'controller') return undefined;
  const known = knownOf(workload);
  if (known?.isSplit) return `${name.namespace} ${KNOWN.indexOf(known)}`;
  const release = hasIdentity(workload) ? releaseOf(specOf(workload)) : undefined;
  if (release !== undefined && withArbiter((groups[0] as Group).cluster).has(release)) return release;
  // An operator may give each member its own workload, and all of them one budget.
  const [budget] = recorded?.owner && recorded.replicas === 1 ? budgetsOf(groups[0] as Group) : [];
  if (budget !== undefined) return `${keyOf(budget.recorded)} ${recorded?.owner?.name}`;
  const fellow = ensembles((groups[0] as Group).cluster).get(workload);
  if (fellow !== undefined) return fellow;
  const isSet = hasIdentity(workload) || known?.pattern === 'primary-standby' || primaryLabel(groups) !== undefined;
  return isSet || /majority|standby|sharded/.test(declared(workload)?.pattern ?? '') ? workload : undefined;
}

function generalSign(groups: readonly Group[], size: number): Sign {
  const [group] = groups as [Group];
  const voting = group.spec.ports?.find(({ port, name = '' }) => VOTING_PORTS.has(port) || VOTING_PORT_NAME.test(name));
  if (voting) return { pattern: 'majority', sign: `its members vote on port ${voting.port}` };
  const role = primaryLabel(groups);
  if (role) return { pattern: 'primary-standby', sign: `its label ${role.key} marks a primary` };
  const budget = budgetsOf(group).find(({ desired }) => desired >= quorum(size) && desired < size);
  // Pods without data have nothing to vote on.
  if (
    budget &&
    (group.spec.claims || group.spec.storage?.includes('hostPath') || group.workload.controller !== 'stateful')
  )
    return { pattern: 'majority', sign: `PodDisruptionBudget ${budget.recorded.name} keeps a majority` };
  return { pattern: 'unknown', sign: 'its pods have an identity, and no sign says how many it needs' };
}

/** Two members that vote usually have other voters, or a store elsewhere. */
function forSize(own: Sign, workload: Workload, size: number): Sign {
  if (own.pattern !== 'majority' || size !== 2 || declared(workload)) return own;
  const [spec, { cluster }] = [specOf(workload), workload.groups[0] as Group];
  const isVoter = (other: Workload) =>
    replicasOf(other) > 2 &&
    releaseOf(specOf(other)) === releaseOf(spec) &&
    mainImage(specOf(other)) === mainImage(spec);
  const voters = releaseOf(spec) && workloadsOf(cluster).find(isVoter);
  if (voters) return { pattern: 'replicated', sign: `${voters.name.kind} ${voters.name.name} has its voters` };
  return { pattern: 'unknown', sign: `${own.sign}, and it has only two members` };
}

function setOf(cluster: Cluster, workloads: readonly Workload[]): MemberSet {
  const [first] = workloads as [Workload];
  const groups = workloads.flatMap((one) => one.groups);
  const size = sum(workloads.map(replicasOf));
  const { pattern, sign } = forSize(ownSign(first) ?? generalSign(groups, size), first, size);
  const { operator, managesBudgets = false, drivers } = knownOf(first) ?? {};
  const { kind, namespace, name } = first.name;
  const shared = workloads.reduce((prefix, one) => commonStart(prefix, one.name.name), name);
  return {
    name: workloads.length === 1 ? first.name : { kind, namespace, name: `${shared}*` },
    pattern: pattern === 'monitoring' ? 'independent' : pattern,
    sign,
    groups,
    size,
    primary: primaryLabel(groups)?.primary ?? [],
    operator: operator ? selectGroups(cluster, undefined, requirementsOf({ matchLabels: operator })) : [],
    managesBudgets,
    ...(drivers && { drivers }),
  };
}

function commonStart(a: string, b: string): string {
  const length = [...a].findIndex((letter, index) => letter !== b[index]);
  return length === -1 ? a : a.slice(0, length);
}

const setsByWorkload = memo((cluster: Cluster) => {
  const members = new Map<unknown, Workload[]>();
  for (const workload of workloadsOf(cluster)) {
    const key = setKey(workload);
    if (key !== undefined) members.getOrInsertComputed(key, () => []).push(workload);
  }
  const sets = [...members.values()].filter((all) => sum(all.map(replicasOf)) > 1);
  return new Map(sets.flatMap((all) => [setOf(cluster, all)].flatMap((set) => all.map((one) => [one, set] as const))));
});

export function memberSetOf({ cluster, workload }: Group): MemberSet | undefined {
  return setsByWorkload(cluster).get(workload);
}

export const memberSets = memo((cluster: Cluster): MemberSet[] => [...new Set(setsByWorkload(cluster).values())]);

/** The ready members that the set needs for a vote. Shards do not vote: see `setVerdict`. */
export function neededBy({ pattern, size }: MemberSet): number {
  return pattern === 'majority' || pattern === 'unknown' ? quorum(size) : 1;
}

/** Whether an operator lets the pod go although its budget forbids that. */
export function isReleasedByOperator(group: Group): boolean {
  const set = memberSetOf(group);
  const isOwned = budgetsOf(group).some(({ recorded }) => recorded.manager?.tool === 'operator');
  if (set === undefined || !(set.managesBudgets || (isOwned && set.primary.includes(group)))) return false;
  return new Set(servingPods(set.groups).map(({ node }) => node)).size > 1;
}
