// Causes that lie in the API's objects. Their symptoms show on machines and in add-ons, so they come before those.
import { ifPresent } from '../../core/reading.ts';
import { addonGroups } from '../../node/addons/index.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { ADDON_CHECKS } from '../addon-checks/index.ts';
import { describeEdit, type ObjectEdit, restoreCommand } from '../edits/edit.ts';
import { objectOfKey } from '../kube/addons.ts';
import { admissionWorkaround } from '../kube/admission.ts';
import type { BlockedWrite } from '../kube/blocked-writes.ts';
import { workloadKey } from '../kube/pod-trouble.ts';
import { isDamagedImage } from '../kube/sandbox-failures.ts';
import { repairWith, repairWithUp } from '../next-step.ts';
import type { Observation } from '../observe/observed.ts';
import { abbreviateNames, type ConditionId, type Problem } from './condition.ts';
import { type Explanation, explainsAll } from './explains.ts';
import type { Situation } from './situations.ts';
import { unexplainedProblems } from './unexplained.ts';

type Situations = readonly Situation[];

export function withApiCauses(spec: ClusterSpec, observed: Observation, situations: Situations): Situations {
  return withEdits(spec, observed, withBlockedWrites(observed, situations));
}

/** Puts `cause` before the first situation that may follow from it, and lists `symptoms` as its consequences. */
function insert(
  all: Situations,
  cause: Situation,
  symptoms: Situations,
  mayFollow: (one: Situation) => boolean,
): Situations {
  const consequences = symptoms.flatMap(({ title, consequences: more = [] }) => [title, ...more]);
  const whole: Situation = {
    ...cause,
    explains: [cause, ...symptoms].flatMap(({ explains }) => explains),
    ...(consequences.length > 0 && { consequences: [...new Set(consequences)] }),
  };
  const first = all.findIndex((one) => symptoms.includes(one) || mayFollow(one));
  return all.toSpliced(first < 0 ? all.length : first, 0, whole).filter((one) => !symptoms.includes(one));
}

function covers(explanations: readonly Explanation[], condition: ConditionId, subject?: string): boolean {
  return explanations.some((one) => one.conditions.includes(condition) && (one.subject ?? subject) === subject);
}

/** True if the situation only shows more about a problem that the explanations cover. */
function onlyInspects({ kind, explains: [main] }: Situation, explanations: readonly Explanation[]): boolean {
  return kind === 'inspect' && main?.conditions.some((one) => covers(explanations, one, main.subject)) === true;
}

/** True unless the situation has found a cause on a machine. */
function isAboveMachines({ id, layer, kind, explains }: Situation): boolean {
  if (id === 'addon-broken' || id === 'services-unreachable') return true;
  if (id === 'node-broken' && kind === 'inspect' && layer !== 'machine' && !covers(explains, 'nodes')) return true;
  return layer === 'pod-network' && id !== 'changed-by-hand';
}

const BLOCKED_TITLES: Readonly<Record<BlockedWrite['purpose'], string>> = {
  election: 'leader election',
  nodes: 'updates of nodes',
  pods: 'the pods of add-ons',
};

function explainedByBlock({ purpose, subject }: BlockedWrite): readonly Explanation[] {
  // A node can be NotReady for many other reasons, so that problem stays in the list.
  if (purpose === 'nodes') return [];
  return explainsAll(purpose === 'election' ? ['leases', 'control-plane-pods'] : ['addons', 'monitoring'], subject);
}

function withBlockedWrites({ inspection }: Observation, situations: Situations): Situations {
  const blocked = inspection?.blockedWrites ?? [];
  const [first] = blocked;
  if (first === undefined) return situations;
  const blockers = new Map(blocked.flatMap(({ by }) => by).map((by) => [`${by.resource}/${by.name}`, by]));
  const names = [...blockers.keys()];
  const commands = [...blockers.values()].map((by) => admissionWorkaround({ by }).command);
  const explains = blocked.flatMap(explainedByBlock);
  const cause: Situation = {
    id: first.purpose === 'pods' ? 'pods-refused' : 'writes-blocked',
    title: `${names.join(' and ')} ${names.length === 1 ? 'blocks' : 'block'} ${BLOCKED_TITLES[first.purpose]}`,
    found: [
      ...new Set(blocked.map(({ reason }) => reason)),
      `blocked: ${abbreviateNames(blocked.map(({ what }) => what))}`,
    ],
    explains,
    ...repairWith(
      commands.join(' && '),
      'deletes what blocks the writes, with all its rules; the runbook shows how to save it first, or to narrow it instead',
    ),
  };
  const isSymptom = (one: Situation) =>
    one.id === 'pods-refused'
      ? commands.includes(one.command) || inspection?.refusal?.isTimeout === true
      : one.explains[0]?.subject !== undefined && onlyInspects(one, explains);
  const mayFollow = (one: Situation) =>
    one.layer === 'kubelet' || one.layer === 'static-pods' || one.id === 'changed-by-hand' || isAboveMachines(one);
  return insert(situations, cause, situations.filter(isSymptom), mayFollow);
}

/** By add-on: what can fail with it, besides its pods and its own check. */
const NEEDS_ADDON: Readonly<Record<string, readonly ConditionId[]>> = {
  networking: ['pod-network', 'pod-starts', 'service-access', 'nodes-current'],
  dns: ['service-access', 'nodes-current'],
  access: ['kubelets'],
  policies: ['pod-network', 'service-access', 'addons', 'monitoring'],
};

function explainedByEdit(spec: ClusterSpec, observed: Observation, { key, addon }: ObjectEdit): readonly Explanation[] {
  const object = objectOfKey(key);
  // An object that has lost its label counts as missing.
  const missing = ifPresent(observed.kube)?.addons[key] === undefined ? explainsAll(['objects']) : [];
  if (object.kind === 'PodDisruptionBudget') return missing;
  const affected =
    object.apiVersion === 'apps/v1' ? [object] : (addonGroups(spec, { caCertificate: '' })[addon] ?? []).flat();
  const pods = affected.flatMap(({ kind, metadata: { name, namespace = '' } }) =>
    kind === 'Deployment' || kind === 'DaemonSet'
      ? explainsAll(['addons', 'monitoring'], workloadKey({ kind, namespace, name }))
      : [],
  );
  const checks = ADDON_CHECKS.flatMap((check) => (check.addon === addon ? check.id : []));
  const spread = addon === 'dns' && object.kind === 'Deployment' ? explainsAll(['dns-spread']) : [];
  return [...missing, ...pods, ...spread, ...explainsAll([...checks, ...(NEEDS_ADDON[addon] ?? [])])];
}

function withEdits(spec: ClusterSpec, observed: Observation, situations: Situations): Situations {
  const edits = observed.inspection?.edits?.edits ?? [];
  if (edits.length === 0) return situations;
  const causes = situations.filter((one) => !isAboveMachines(one));
  const open = unexplainedProblems(spec, observed, causes);
  const problemsOf = (explanations: readonly Explanation[]) =>
    open.filter(({ condition, subject }) => covers(explanations, condition, subject));
  const possible = edits.filter((edit) => problemsOf(explainedByEdit(spec, observed, edit)).length > 0);
  // Added fields are the user's, so they are suspected only if no shipped field has changed.
  const changed = possible.filter((edit) => edit.changed.length > 0);
  const suspects = changed.length > 0 ? changed : possible;
  if (suspects.length === 0) return situations;
  const explains = suspects.flatMap((edit) => explainedByEdit(spec, observed, edit));
  const cause: Situation = {
    id: 'addon-broken',
    title: `${suspects.length === 1 ? 'an object that quorate ships was' : 'objects that quorate ships were'} edited`,
    // The edit is only a suspect, so every problem is printed.
    found: [
      ...suspects.map(describeEdit),
      ...problemsOf(explains).map(({ title, text }) => `failed: ${title}: ${text}`),
    ],
    explains,
    ...repairWithUp('undoes these edits; to keep an edit, correct it with quorate kubectl edit instead'),
    command: restoreCommand(suspects),
  };
  // A damaged image keeps its finding, because it has a repair of its own.
  const symptoms = situations.filter(
    (one) => one.id === 'addon-broken' && onlyInspects(one, explains) && !one.found.some(isDamagedImage),
  );
  const isLikely = !isOfOneMachine(problemsOf(explains));
  // A plain `up` would wait for the broken add-on in vain.
  return insert(
    situations,
    cause,
    symptoms,
    (one) => isLikely && (isAboveMachines(one) || one.id === 'changed-by-hand'),
  );
}

/** An edit affects all nodes alike, unless its rollout has stopped at the first pod. */
function isOfOneMachine(problems: readonly Problem[]): boolean {
  const isOnly = (name: string) =>
    problems.every(({ machines, subject }) => subject === undefined && machines.length <= 2 && machines.includes(name));
  return problems[0]?.machines.some(isOnly) === true;
}
