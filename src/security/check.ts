// `quorate security check`: inspects a running cluster and evaluates each control.

import { machineNamed } from '../change/open/open-cluster.ts';
import { type DriverOptions, openFleet } from '../change/open/open-fleet.ts';
import { connectKube } from '../cluster/kube/connect.ts';
import { worstOf } from '../core/check.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../core/concurrency.ts';
import type { Context } from '../core/context.ts';
import { messageOf, QuorateError } from '../core/errors.ts';
import type { Fleet } from '../machines/fleet.ts';
import { appliesIn } from '../spec/owners.ts';
import type { ClusterSpec } from '../spec/types.ts';
import {
  BENCHMARK,
  type ClusterFacts,
  type Control,
  type ControlFinding,
  firstNames,
  unknownFinding,
} from './control.ts';
import { PROGRAM_MACHINES, unreadableFileFinding } from './controls/flags.ts';
import { RUNTIME_STATE_CONTROLS } from './controls/in-force.ts';
import { CONTROLS, isInSection, SECTIONS, sectionOf } from './controls/index.ts';
import { collectSecurityFacts, type ProgramName, type SecurityFacts } from './machine.ts';
import { type ClusterObjects, readObjects } from './objects.ts';
import { fixFor } from './owners-fixes.ts';

/** yours: the cluster's owner has to decide. unknown: the evidence could not be read. */
export const STATES = ['failed', 'unknown', 'yours', 'passed', 'not-applicable'] as const;
export type State = (typeof STATES)[number];

export interface ControlResult {
  readonly found: string;
  /** Absent for the whole cluster. */
  readonly machines?: readonly string[];
}

export interface CheckedControl {
  readonly id: string;
  readonly cis: string;
  readonly section: string;
  readonly title: string;
  readonly owner: Control['owner'];
  readonly state: State;
  readonly expects: string;
  readonly evidence: readonly ControlResult[];
  /** Commands, or lines for cluster.yaml. Empty if there is nothing to do. */
  readonly fixes: readonly string[];
}

export interface UnreachableMachine {
  /** A machine, or `API`. */
  readonly name: string;
  readonly reason: string;
}

export interface SecurityReport {
  readonly cluster: string;
  readonly benchmark: string;
  readonly counts: Readonly<Record<State, number>>;
  readonly controls: readonly CheckedControl[];
  /** Checks that the benchmark lacks. `counts` leaves them out. */
  readonly inForce: readonly CheckedControl[];
  readonly silent: readonly UnreachableMachine[];
}

export interface SecurityFilter {
  /** Only these machines, and no control of the whole cluster. */
  readonly machines?: readonly string[];
  /** Section numbers, such as 1, 1.2 or 1.2.16. */
  readonly sections?: readonly string[];
}

/** The collected facts. `objects` is absent if the API server was unreachable or not queried. */
export interface CollectedFacts extends Omit<ClusterFacts, 'objects'> {
  readonly objects?: ClusterObjects;
  readonly silent: readonly UnreachableMachine[];
}

/** Throws USAGE, MACHINE_NOT_FOUND. */
export async function checkSecurity(
  ctx: Context,
  spec: ClusterSpec,
  choice: SecurityFilter = {},
  options: DriverOptions = {},
): Promise<SecurityReport> {
  const fleet = openFleet(ctx, spec, options);
  const controls = chosenControls(choice);
  for (const name of choice.machines ?? []) machineNamed(fleet, name);
  const names = choice.machines ?? spec.machines.map(({ name }) => name);
  const asksApi = controls.some((control) => !('on' in control));
  const more = (choice.sections ?? []).length === 0 ? RUNTIME_STATE_CONTROLS : [];
  return evaluateControls(controls, await collectFacts(ctx, fleet, names, asksApi), names, more);
}

/** Throws USAGE for sections that do not exist. */
export function chosenControls({ machines = [], sections = [] }: SecurityFilter): readonly Control[] {
  const unknown = sections.filter((section) => !CONTROLS.some((control) => isInSection(section, control)));
  if (unknown.length > 0) {
    const hint = `choose among: ${[...SECTIONS.keys()].join(', ')}`;
    throw new QuorateError('USAGE', `the benchmark has no section ${unknown.join(', ')}`, { hint });
  }
  return CONTROLS.filter(
    (control) =>
      (machines.length === 0 || 'on' in control) &&
      (sections.length === 0 || sections.some((section) => isInSection(section, control))),
  );
}

async function collectFacts(
  ctx: Context,
  fleet: Fleet,
  names: readonly string[],
  asksApi: boolean,
): Promise<CollectedFacts> {
  const silent: UnreachableMachine[] = [];
  const unlessUnreachable = async <T>(name: string, work: Promise<T>): Promise<T | undefined> => {
    try {
      return await work;
    } catch (error) {
      if (ctx.signal.aborted) throw error;
      silent.push({ name, reason: messageOf(error) });
      return undefined;
    }
  };
  const [machines, objects] = await Promise.all([
    mapLimit(names, MACHINES_AT_ONCE, (name) =>
      unlessUnreachable(name, collectSecurityFacts(ctx, fleet.machine(name))),
    ),
    asksApi ? unlessUnreachable('API', connectKube(ctx, fleet).then(readObjects)) : undefined,
  ]);
  return {
    spec: fleet.spec,
    machines: machines.filter((machine): machine is SecurityFacts => machine !== undefined),
    objects,
    silent: silent.sort((a, b) => a.name.localeCompare(b.name)),
  };
}

/** `names`: the machines that were asked. */
export function evaluateControls(
  controls: readonly Control[],
  seen: CollectedFacts,
  names: readonly string[],
  inForce: readonly Control[] = [],
): SecurityReport {
  const checked = controls.map((control) => judgeControl(control, seen, names));
  const count = (state: State) => checked.filter((control) => control.state === state).length;
  return {
    cluster: seen.spec.name,
    benchmark: BENCHMARK,
    counts: Object.fromEntries(STATES.map((state) => [state, count(state)])) as SecurityReport['counts'],
    controls: checked,
    inForce: inForce.map((control) => judgeControl(control, seen, names)),
    silent: seen.silent,
  };
}

type PlacedFinding = ControlFinding & { readonly machine?: string };

function judgeControl(control: Control, seen: CollectedFacts, names: readonly string[]): CheckedControl {
  const findings = 'on' in control ? findOnMachines(control, seen, names) : [findInCluster(control, seen)];
  const { id, cis, title, owner, expects } = control;
  const state = stateOf(findings, owner);
  const bad = findings.filter(({ state }) => state === 'failed');
  // If any machine does not pass, show only those findings.
  const open = findings.filter(({ state }) => state !== 'ok');
  const shown = open.length > 0 ? open : findings;
  return {
    id,
    cis,
    section: sectionOf(control),
    title,
    owner,
    state,
    expects,
    evidence: grouped(shown),
    fixes: [...new Set(bad.map((finding) => fixFor(seen.spec, control, finding)))],
  };
}

function findOnMachines(
  control: Extract<Control, { on: unknown }>,
  { spec, machines }: CollectedFacts,
  names: readonly string[],
): readonly PlacedFinding[] {
  if (!appliesIn(spec)(control)) return [];
  const asked = spec.machines.filter((machine) => names.includes(machine.name) && control.on(machine, spec));
  return asked.flatMap(({ name }) => {
    const machine = machines.find((candidate) => candidate.name === name);
    if (machine === undefined) return [{ state: 'unknown', found: 'no answer', machine: name }];
    const finding = control.check(machine, spec);
    return finding === undefined ? [] : [{ ...finding, machine: name }];
  });
}

function findInCluster(control: Exclude<Control, { on: unknown }>, seen: CollectedFacts): ControlFinding {
  const { objects } = seen;
  if (objects === undefined) return unknownFinding('the API server is unreachable');
  const empty = NEVER_EMPTY.filter((kind) => objects[kind].length === 0);
  if (empty.length > 0) return unknownFinding(`the API listed no ${empty.join(' and no ')}`);
  const finding = control.check({ ...seen, objects });
  const unread = control.reads === undefined || finding.state !== 'ok' ? [] : unreadOn(seen, ...control.reads);
  return unread.length === 0 ? finding : unknownFinding(`the active configuration is unknown on ${firstNames(unread)}`);
}

/** Every cluster has objects of these kinds, so an empty list is a faulty response. */
const NEVER_EMPTY = ['namespaces', 'pods', 'roles', 'bindings'] as const;

/** Machines whose component may be using a configuration other than the one that was read. */
function unreadOn({ spec, machines }: CollectedFacts, name: ProgramName, flag: string): readonly string[] {
  const programs = new Map(machines.map((machine) => [machine.name, machine.programs[name]]));
  return spec.machines
    .filter((machine) => PROGRAM_MACHINES[name](machine, spec))
    .map((machine) => machine.name)
    .filter((machine) => {
      const program = programs.get(machine);
      return (
        program === undefined || unreadableFileFinding(program, flag) !== undefined || program.files[flag]?.isStale
      );
    });
}

function stateOf(findings: readonly ControlFinding[], owner: Control['owner']): State {
  const worst = worstOf(findings.map(({ state }) => state));
  if (worst === 'failed' && owner === 'you') return 'yours';
  return worst === 'ok' || worst === 'warning' ? 'passed' : worst;
}

/** Machines with identical findings share a line. */
function grouped(findings: readonly PlacedFinding[]): readonly ControlResult[] {
  const texts = [...new Set(findings.map(({ found }) => found))];
  return texts.map((found) => {
    const machines = findings.flatMap((each) => (each.found === found && each.machine ? [each.machine] : []));
    return machines.length === 0 ? { found } : { found, machines };
  });
}
