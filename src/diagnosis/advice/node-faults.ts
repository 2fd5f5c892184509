// Gives each symptom the advice that follows from where its evidence lies (cluster/advice/remedies.ts). Pure.

import { inspectWith, onMachine } from '../../cluster/advice/next-step.ts';
import { nodeRepair, whyNotRepairable } from '../../cluster/advice/node-repair.ts';
import { changes, cheapestRemedy, type Place } from '../../cluster/advice/remedies.ts';
import { placeOfError } from '../../cluster/findings/error-places.ts';
import type { Situation } from '../../cluster/findings/finding.ts';
import { isAbove } from '../../cluster/findings/layers.ts';
import { damageTo, type MachineInput, machineInputs, RESTORE_FILES } from '../../cluster/findings/machine.ts';
import type { ConditionProblem } from '../../cluster/findings/views.ts';
import { machinesOf, rolesOf } from '../../cluster/findings/where.ts';
import type { Observation } from '../../cluster/observed.ts';
import { isDamagedImage, isDamagedStore } from '../../cluster/pods/sandbox-failures.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { containerd } from '../../node/containerd/containerd.ts';
import { kubelet } from '../../node/kubelet/kubelet.ts';
import { podNetwork } from '../../node/network/pod-network.ts';
import { podRetry } from '../../node/network/pod-retry.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { type FoundCause, type Hosts, hostSettings, NO_HOSTS } from '../causes/host-settings.ts';
import { fold } from '../fold.ts';
import { remainingProblems } from '../unexplained.ts';
import { isVoteNeeded, type LastResort } from './last-resort.ts';
import { errorsOf, isSymptom, type SuspectReport, symptomsOf } from './suspects.ts';

interface Findings {
  readonly situations: readonly Situation[];
  readonly unexplained?: readonly ConditionProblem[];
  readonly suspects?: readonly SuspectReport[];
}

/** Where the cause of a symptom lies, and what shows that. */
interface LocatedCause {
  readonly place: Place;
  /** A sentence each. */
  readonly found: readonly string[];
  /** A setting of a machine. */
  readonly cause?: FoundCause;
}

interface Case {
  readonly situation: Situation;
  /** The one node that may be at fault. */
  readonly input?: MachineInput;
  readonly located?: LocatedCause;
}

export function withAdvice<T extends Findings>(
  spec: ClusterSpec,
  observed: Observation,
  findings: T,
  hosts: Hosts = NO_HOSTS,
): T {
  const inputs = machineInputs(spec, observed);
  const cases = findings.situations.map((situation): Case => {
    if (!isSymptom(situation)) return { situation };
    const input = inputs.find(({ machine }) => machine.name === blamedNode(observed, situation));
    return { situation, input, located: locateCause(situation, input, hosts.causesOf(situation)) };
  });
  const isShared = isCommonCause(spec, observed, cases);
  const advised = cases.map((one) => ({
    situation: advise(one, isShared, findings.suspects ?? []),
    cause: one.located?.cause,
  }));
  const causes = hostSettings(advised, findings.unexplained ?? [], hosts);
  const situations = fold(
    advised.map(({ situation }) => situation),
    causes,
  );
  const unexplained = remainingProblems(findings.unexplained ?? [], fold([], causes));
  const suspects = findings.suspects?.map((suspect): SuspectReport => {
    const cause = causes.find(({ finding }) => machinesOf(finding).includes(suspect.machine))?.setting;
    if (cause !== undefined)
      return { ...suspect, cause: { text: cause.text, isCertain: cause.isNamed || cause.isFault }, lastResorts: [] };
    const input = inputs.find(({ machine }) => machine.name === suspect.machine);
    return { ...suspect, lastResorts: lastResortsOf(suspect, input, situations) };
  });
  return { ...findings, situations, ...(findings.unexplained && { unexplained }), ...(suspects && { suspects }) };
}

/** By the strongest evidence. `causes`: the settings of the host that may explain it, the most likely first. */
function locateCause(
  situation: Situation,
  input: MachineInput | undefined,
  causes: readonly FoundCause[],
): LocatedCause | undefined {
  const errors = errorsOf(situation);
  const [cause] = causes;
  const ofSetting = cause && { place: cause.place, found: [`${cause.machine}: ${cause.text}`], cause };
  if (input === undefined) return ofSetting;
  const damage: LocatedCause = {
    place: 'node-state',
    found: [`an image or a binary on ${input.machine.name} is probably damaged`],
  };
  if (isDamagedStore(errors)) return damage;
  if (cause?.isNamed) return ofSetting;
  if (situation.layer !== 'runtime' && situation.layer !== 'kubelet' && isDamagedImage(errors)) return damage;
  const altered = [containerd, kubelet, podNetwork, podRetry].flatMap((one) => damageTo(input, one));
  if (altered.length > 0 && !isOfStaticPod(situation)) return { place: 'managed-settings', found: altered };
  // The text of services-unreachable names what was probed, such as an address. It is no error that could be placed.
  const error = situation.id === 'services-unreachable' ? undefined : placeOfError(input.facts, errors);
  const ofError = error && { place: error.place, found: [`the error is about ${error.about}${survival(error.place)}`] };
  if (error?.place === 'node-state' || (error && error.place !== 'network' && cause?.isWeak)) return ofError;
  return ofSetting ?? ofError ?? (situation.id === 'node-cut-off' ? { place: 'network', found: [] } : undefined);
}

const isOfStaticPod = ({ log }: Situation): boolean => log !== undefined && 'pod' in log;

function survival(place: Place): string {
  return cheapestRemedy(place) ? '' : ', which neither a reboot nor the repair of the node changes';
}

/** The only node that a symptom can be the fault of. */
function blamedNode(observed: Observation, situation: Situation): string | undefined {
  const { id, layer, log } = situation;
  if (id === 'addon-broken') return nodeOfAddon(observed, situation);
  if (!isAbove(situation, 'machine') || id === 'load-balancer-trouble') return undefined;
  if (id === 'etcd-member-lost' && !isDamagedImage(errorsOf(situation))) return undefined;
  // A static pod has no log if its manifest is missing.
  if (id === 'node-broken' && layer === 'static-pods' && log === undefined) return undefined;
  const [name, ...others] = machinesOf(situation);
  return others.length === 0 ? name : undefined;
}

/** The node with the damaged image, or the only one on which an add-on fails that works elsewhere. */
function nodeOfAddon({ inspection }: Observation, situation: Situation): string | undefined {
  const trouble = inspection?.workloads?.[situation.subject ?? ''];
  if (trouble === undefined) return undefined;
  const isEverywhere = rolesOf(situation).machines === undefined && trouble.nodes.length > 1;
  if (isDamagedImage(trouble.reason) && !isEverywhere) return trouble.nodes[0];
  const [name, ...others] = machinesOf(situation);
  return others.length === 0 ? name : undefined;
}

/** True if several nodes fail and none works. */
function isCommonCause(spec: ClusterSpec, observed: Observation, cases: readonly Case[]): boolean {
  const blamed = cases.map(({ input }) => input?.machine.name);
  const nodes = spec.machines.flatMap(({ name }) => clusterView(spec, observed).machine(name).node ?? []);
  return nodes.length !== 1 && !nodes.some(({ name, ready }) => ready && !blamed.includes(name));
}

function canRepair({ spec, observed, machine, facts, node }: MachineInput): boolean {
  return node !== undefined && !whyNotRepairable(machine, facts) && !isVoteNeeded(spec, observed, machine.name);
}

/** A setting with a fix of its own gets that fix in hostSettings. */
function advise({ situation, input, located }: Case, isShared: boolean, suspects: readonly SuspectReport[]): Situation {
  if (located?.cause?.fix !== undefined) return situation;
  const { cause } = located ?? {};
  // The advice for a lost connection is a guess. A setting that differs from the peers, such as a route, says more.
  if (cause?.show && (cause.isWeak || symptomsOf([situation]).isNetwork)) {
    const step = inspectWith(onMachine(cause.machine, ...cause.show.argv), cause.show.does);
    const found = `${cause.machine} differs from its healthy peers in its ${cause.area}: ${cause.text}`;
    return { ...situation, found: [...situation.found, found], ...step };
  }
  const placed = located
    ? { ...situation, place: located.place, found: [...situation.found, ...located.found] }
    : situation;
  const remedy = located ? cheapestRemedy(located.place) : 'repair';
  if (remedy === 'up') return { ...placed, ...RESTORE_FILES };
  if (input === undefined || isShared || !canRepair(input)) return placed;
  const { name } = input.machine;
  if (remedy === 'repair') {
    const search = located ? [] : [`to look for the cause: ${situation.command} (${situation.does})`];
    return {
      ...placed,
      where: { ...rolesOf(placed), machine: name },
      found: [...placed.found, ...search],
      ...nodeRepair(name),
    };
  }
  const reboot = suspects.find(({ machine }) => machine === name)?.lastResorts.find(({ action }) => action === remedy);
  return reboot?.command
    ? { ...placed, kind: 'repair', command: reboot.command, does: reboot.cost, remedy: 'reboot' }
    : placed;
}

/**
 * The last resorts that can remove the cause, and cost more than the advised command.
 * Example: once the repair of the node is advised, only its rebuild is left.
 */
function lastResortsOf(
  { machine, lastResorts }: SuspectReport,
  input: MachineInput | undefined,
  situations: readonly Situation[],
): readonly LastResort[] {
  const own = situations.filter((one) => machinesOf(one).includes(machine));
  const { command, does } = nodeRepair(machine);
  const repair: readonly LastResort[] = input && canRepair(input) ? [{ action: 'repair', command, cost: does }] : [];
  const all = lastResorts.flatMap((one) => (one.action === 'rebuild' ? [...repair, one] : [one]));
  if (own.some(({ remedy }) => remedy === 'repair')) return all.filter(({ action }) => action === 'rebuild');
  // A failed connection does not show at which end its cause lies.
  const mayHelp = ({ action }: LastResort, { place }: Situation) =>
    place === undefined || changes(action, place) || (place === 'network' && action === 'reboot');
  return all.filter((one) => own.some((at) => mayHelp(one, at)) && !own.some((at) => at.remedy === one.action));
}
