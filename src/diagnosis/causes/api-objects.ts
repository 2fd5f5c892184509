// Causes that lie in the API's objects. Their symptoms show on machines and in add-ons, so they come before those.

import { ADDON_CHECKS } from '../../cluster/addons/check-addons.ts';
import { describeEdit, type ObjectEdit, restoreCommand } from '../../cluster/addons/edits/edit.ts';
import { admissionFix } from '../../cluster/admission/admission-fix.ts';
import type { BlockedWrite } from '../../cluster/admission/blocked-writes.ts';
import { repairWithUp } from '../../cluster/advice/next-step.ts';
import { broken, type Finding, type Situation } from '../../cluster/findings/finding.ts';
import { isAbove } from '../../cluster/findings/layers.ts';
import type { ConditionId } from '../../cluster/findings/needs.ts';
import { type ConditionProblem, type Explanation, explanationsOf } from '../../cluster/findings/views.ts';
import { NETWORK_AGENT } from '../../cluster/health/addons.ts';
import { addonKey, objectOfKey } from '../../cluster/kube/addons.ts';
import type { Observation } from '../../cluster/observed.ts';
import { lacksReadyReplicas, workloadKey } from '../../cluster/pods/pod-trouble.ts';
import { isDamagedImage } from '../../cluster/pods/sandbox-failures.ts';
import { ifPresent } from '../../core/reading.ts';
import { abbreviateNames } from '../../core/text.ts';
import { addonGroups } from '../../node/addons/index.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Cause } from '../fold.ts';
import { unexplainedProblems } from '../unexplained.ts';

type Situations = readonly Situation[];

/** The finding is printed before its symptoms, and before the findings for which `mayFollow` is true. */
function causing(finding: Situation, symptoms: Situations, mayFollow: (one: Situation) => boolean): Cause {
  return { finding, symptoms, precedes: (one) => symptoms.includes(one) || mayFollow(one) };
}

/** True for what fails on a sound node while the agent of the pod network is missing. */
function needsPodNetwork(situation: Situation): boolean {
  if (situation.id === 'changed-by-hand') return false;
  return situation.id === 'addon-broken' || isAbove(situation, 'static-pods');
}

function covers(explanations: readonly Explanation[], condition: ConditionId, subject?: string): boolean {
  return explanations.some((one) => one.conditions.includes(condition) && (one.subject ?? subject) === subject);
}

/** True if the situation only shows more about a problem that the explanations cover. */
function onlyInspects(situation: Situation, explanations: readonly Explanation[]): boolean {
  const [main] = explanationsOf(situation);
  return (
    situation.kind === 'inspect' && main?.conditions.some((one) => covers(explanations, one, main.subject)) === true
  );
}

/** True unless the situation has found a cause on a machine. */
export function isAboveMachines(situation: Situation): boolean {
  const { id, layer, kind } = situation;
  if (id === 'addon-broken' || id === 'services-unreachable') return true;
  if (id === 'node-broken' && kind === 'inspect' && layer !== 'machine' && !covers(explanationsOf(situation), 'nodes'))
    return true;
  return layer === 'pod-network' && id !== 'changed-by-hand';
}

const BLOCKED_TITLES: Readonly<Record<BlockedWrite['purpose'], string>> = {
  election: 'leader election',
  nodes: 'updates of nodes',
  pods: 'the pods of add-ons',
};

function brokenByBlock({ purpose, subject }: BlockedWrite): readonly Finding[] {
  return purpose === 'nodes'
    ? []
    : broken(purpose === 'election' ? 'control-plane-pods' : 'addons', undefined, subject);
}

function lacksNetworkAgent({ kube }: Observation): boolean {
  return (ifPresent(kube)?.workloads ?? []).some((one) => NETWORK_AGENT.test(one.name) && lacksReadyReplicas(one));
}

export function blockedWrites(observed: Observation, situations: Situations): readonly Cause[] {
  const { inspection } = observed;
  const blocked = inspection?.blockedWrites ?? [];
  const [first] = blocked;
  if (first === undefined) return [];
  const blockers = blocked.flatMap(({ by }) => by);
  const names = [...new Set(blockers.map(({ resource, name }) => `${resource}/${name}`))];
  const workloads = blocked.flatMap(({ purpose, subject = '' }) => (purpose === 'pods' ? [subject.split(/[ /]/)] : []));
  const stopsNetwork = workloads.some(([, , name = '']) => NETWORK_AGENT.test(name)) && lacksNetworkAgent(observed);
  const effects = [...blocked.flatMap(brokenByBlock), ...(stopsNetwork ? broken('pod-network') : [])];
  const cause: Situation = {
    id: first.purpose === 'pods' ? 'pods-refused' : 'writes-blocked',
    title: `${names.join(' and ')} ${names.length === 1 ? 'blocks' : 'block'} ${first.isOfWebhook ? "the webhook's own pods" : BLOCKED_TITLES[first.purpose]}`,
    found: [
      ...new Set(blocked.map(({ reason }) => reason)),
      `blocked: ${abbreviateNames(blocked.map(({ what }) => what))}`,
    ],
    covers: effects,
    place: 'users-objects',
    ...admissionFix(blockers, {
      namespaces: workloads.map(([, namespace = '']) => namespace),
      isDeadlock: stopsNetwork || blocked.some(({ isOfWebhook }) => isOfWebhook),
    }),
  };
  const refusedBy = inspection?.refusal?.by;
  const isSymptom = (one: Situation) => {
    if (one.id === 'pods-refused')
      return names.includes(`${refusedBy?.resource}/${refusedBy?.name}`) || inspection?.refusal?.isTimeout === true;
    if (stopsNetwork && needsPodNetwork(one)) return true;
    return explanationsOf(one)[0]?.subject !== undefined && onlyInspects(one, explanationsOf(cause));
  };
  const mayFollow = (one: Situation) =>
    one.layer === 'kubelet' || one.layer === 'static-pods' || one.id === 'changed-by-hand' || isAboveMachines(one);
  // Whether a node is NotReady for another reason shows only once it can report again.
  const blocksNodes = blocked.some(({ purpose }) => purpose === 'nodes');
  const isUnreported = ({ kind, layer, breaks }: Situation) =>
    kind === 'inspect' && layer === 'kubelet' && breaks === 'nodes';
  const symptoms = situations.filter((one) => isSymptom(one) || (blocksNodes && isUnreported(one)));
  return [causing(cause, symptoms, mayFollow)];
}

/** By add-on: what it is for, besides its pods and its own check. */
const PURPOSES: Readonly<Record<string, ConditionId>> = {
  networking: 'pod-network',
  dns: 'service-access',
  access: 'kubelets',
  policies: 'pod-network',
};

function brokenByEdit(
  spec: ClusterSpec,
  observed: Observation,
  { key, addon }: Pick<ObjectEdit, 'key' | 'addon'>,
): readonly Finding[] {
  const object = objectOfKey(key);
  // An object that has lost its label counts as missing.
  const missing = ifPresent(observed.kube)?.addons[key] === undefined ? broken('objects') : [];
  if (object.kind === 'PodDisruptionBudget') return missing;
  const affected =
    object.apiVersion === 'apps/v1' ? [object] : (addonGroups(spec, { caCertificate: '' })[addon] ?? []).flat();
  const pods = affected.flatMap(({ kind, metadata: { name, namespace = '' } }) =>
    kind === 'Deployment' || kind === 'DaemonSet'
      ? broken('addons', undefined, workloadKey({ kind, namespace, name }))
      : [],
  );
  const checks = ADDON_CHECKS.flatMap((check) => (check.addon === addon ? broken(check.id) : []));
  const purpose = PURPOSES[addon];
  const spread = addon === 'dns' && object.kind === 'Deployment' ? broken('dns-spread') : [];
  return [...missing, ...pods, ...spread, ...checks, ...(purpose ? broken(purpose) : [])];
}

/** A deleted object breaks what an edit of it can break. */
export function deletedObjects(spec: ClusterSpec, observed: Observation, situations: Situations): readonly Cause[] {
  const finding = situations.find(({ place }) => place === 'missing-objects');
  const kube = ifPresent(observed.kube);
  if (finding === undefined || kube === undefined) return [];
  const isGone = (key: string) => !(key in kube.addons) || kube.misplaced?.some((one) => one.key === key) === true;
  const gone = Object.entries(addonGroups(spec, { caCertificate: '' })).flatMap(([addon, stages]) =>
    stages
      .flat()
      .map(addonKey)
      .filter(isGone)
      .map((key) => ({ key, addon })),
  );
  const effects = gone.flatMap((one) => brokenByEdit(spec, observed, one));
  const explains = effects.flatMap(explanationsOf);
  const isNetwork = gone.some(({ addon }) => addon === 'networking');
  const others = situations.filter((one) => one !== finding);
  const symptoms = others.filter(
    (one) =>
      (isNetwork && needsPodNetwork(one) && one.kind === 'inspect') ||
      (isAboveMachines(one) && onlyInspects(one, explains)),
  );
  const cause = { ...finding, covers: [...(finding.covers ?? []), ...effects] };
  return [{ ...causing(cause, symptoms, isAboveMachines), replaces: [finding] }];
}

export function editedObjects(spec: ClusterSpec, observed: Observation, situations: Situations): readonly Cause[] {
  const edits = observed.inspection?.edits?.edits ?? [];
  if (edits.length === 0) return [];
  const causes = situations.filter((one) => !isAboveMachines(one));
  const open = unexplainedProblems(spec, observed, causes);
  const problemsOf = (explanations: readonly Explanation[]) =>
    open.filter(({ condition, subject }) => covers(explanations, condition, subject));
  const possible = edits.filter(
    (edit) => problemsOf(brokenByEdit(spec, observed, edit).flatMap(explanationsOf)).length > 0,
  );
  // Added fields are the user's, so they are suspected only if no shipped field has changed.
  const changed = possible.filter((edit) => edit.changed.length > 0);
  const suspects = changed.length > 0 ? changed : possible;
  if (suspects.length === 0) return [];
  const effects = suspects.flatMap((edit) => brokenByEdit(spec, observed, edit));
  const explains = effects.flatMap(explanationsOf);
  const cause: Situation = {
    id: 'addon-broken',
    title: `${suspects.length === 1 ? 'an object that quorate ships was' : 'objects that quorate ships were'} edited`,
    // The edit is only a suspect, so every problem is printed.
    found: [
      ...suspects.map(describeEdit),
      ...problemsOf(explains).map(({ title, text }) => `failed: ${title}: ${text}`),
    ],
    covers: effects,
    place: 'edited-objects',
    ...repairWithUp('undoes these edits; to keep an edit, correct it with quorate kubectl edit instead'),
    command: restoreCommand(suspects),
  };
  // A damaged image keeps its finding, because it has a repair of its own.
  const isLikely = !isOfOneMachine(problemsOf(explains));
  const symptoms = situations.filter(
    (one) =>
      (one.id === 'addon-broken' || (isLikely && isAboveMachines(one))) &&
      onlyInspects(one, explains) &&
      !one.found.some(isDamagedImage),
  );
  // A plain `up` would wait for the broken add-on in vain.
  return [causing(cause, symptoms, (one) => isLikely && (isAboveMachines(one) || one.id === 'changed-by-hand'))];
}

/**
 * True if one machine is part of every problem. An edit is then an unlikely cause, because it affects all nodes alike.
 * A problem of a workload does not count: its rollout may have stopped at the first pod.
 */
function isOfOneMachine(problems: readonly ConditionProblem[]): boolean {
  const isOnly = (name: string) =>
    problems.every(({ machines, subject }) => subject === undefined && machines.length <= 2 && machines.includes(name));
  return problems[0]?.machines.some(isOnly) === true;
}
