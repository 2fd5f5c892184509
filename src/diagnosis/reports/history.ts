// What happened in the last hour, and replicas that have failed together. Pure.

import { kubectl } from '../../cluster/admission/admission-fix.ts';
import { inspectWith, type NextStep, onMachine } from '../../cluster/advice/next-step.ts';
import type { Finding, Situation } from '../../cluster/findings/finding.ts';
import { machineOf, machinesOf } from '../../cluster/findings/where.ts';
import type { Observation } from '../../cluster/observed.ts';
import { age, count } from '../../core/terminal/format.ts';
import { abbreviateNames } from '../../core/text.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { MEMORY_LIMITS } from '../../node/control-plane/memory-limits.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { isSymptom } from '../advice/suspects.ts';
import type { Cause } from '../fold.ts';
import { moreMachineMemory, moreMemory } from './limits.ts';
import { growsWithObjects, storedLines } from './stored-kinds.ts';
import { type Exit, HISTORY_MS, type Reports } from './types.ts';

/** Components exit a few times while their machine starts, or while the control plane returns. */
const BOOT_MS = 180_000;
/** Replicas that end this close to each other have one cause. */
const TOGETHER_MS = 120_000;
/** A kill is reported for this long. An OOM kill is reported for HISTORY_MS, or until the manifest changes. */
const KILL_MS = 900_000;
const SHOWN = 6;
/** Each component depends on those before it, so an earlier one is the likelier cause. */
const DEPENDENCY_ORDER = ['containerd', 'kubelet', 'etcd', 'kube-apiserver'];

export interface RecentEvent {
  /** ISO 8601: its last occurrence. */
  readonly at: string;
  readonly text: string;
}

function exitsOf({ takenAtMs, machines: seen }: Observation, { machines }: Reports): readonly Exit[] {
  return machines.flatMap(({ exits, bootMs, machine }) => {
    const changedMs = seen[machine]?.facts?.manifestsChangedMs ?? 0;
    return exits.filter(({ atMs, how }) => {
      const isOfStart = atMs < bootMs + scaled(BOOT_MS) || Math.abs(atMs - changedMs) < scaled(TOGETHER_MS);
      return takenAtMs - atMs < HISTORY_MS && (how === 'oom' || how === 'no-memory' || !isOfStart);
    });
  });
}

const machinesIn = (exits: readonly Exit[]): readonly string[] =>
  [...new Set(exits.map(({ machine }) => machine))].sort();
const lastOf = (some: readonly { readonly atMs: number }[]): number => Math.max(...some.map(({ atMs }) => atMs));

/** The newest first. */
export function recentEvents(observed: Observation, reports: Reports): readonly RecentEvent[] {
  const isRecent = ({ atMs }: { readonly atMs: number }) => observed.takenAtMs - atMs < HISTORY_MS;
  const exits = [
    ...Map.groupBy(exitsOf(observed, reports), ({ component, words }) => `${component} ${words}`).values(),
  ].map((same) => ({
    atMs: lastOf(same),
    text: `${same[0]?.component} ended on ${abbreviateNames(machinesIn(same))}: ${same[0]?.words}${same.length > machinesIn(same).length ? `, ${same.length} times` : ''}`,
  }));
  const won = [...reports.machines.flatMap(({ elections }) => elections), ...reports.elections].filter(isRecent);
  const elections = [...Map.groupBy(won, ({ component }) => component)].map(([component, same]) => ({
    atMs: lastOf(same),
    text: `${component} elected ${same.find(({ atMs }) => atMs === lastOf(same))?.winner}${same.length > 1 ? `, after ${count(same.length - 1, 'other election')}` : ''}`,
  }));
  const booted = reports.machines.map(({ machine, bootMs }) => ({ machine, atMs: bootMs })).filter(isRecent);
  const firstNear = ({ atMs }: { readonly atMs: number }) =>
    booted.find((one) => Math.abs(one.atMs - atMs) < scaled(TOGETHER_MS))?.machine;
  const boots = [...Map.groupBy(booted, firstNear).values()].map((same) => ({
    atMs: lastOf(same),
    text: `${abbreviateNames(same.map(({ machine }) => machine))} booted`,
  }));
  // Only exits are limited in number, so that elections and boots cannot displace them.
  const kept = [...exits.sort((a, b) => b.atMs - a.atMs).slice(0, SHOWN), ...elections, ...boots];
  return kept.sort((a, b) => b.atMs - a.atMs).map(({ atMs, text }) => ({ at: new Date(atMs).toISOString(), text }));
}

/** For each component, the kills that still call for action. */
function killsOf(observed: Observation, reports: Reports): readonly (readonly [Exit, ...Exit[]])[] {
  const bootsMs = reports.machines.map(({ bootMs }) => bootMs);
  const open = exitsOf(observed, reports).filter(({ machine, component, how, atMs }) => {
    const { files = {}, layout, manifestsChangedMs = 0 } = observed.machines[machine]?.facts ?? {};
    if ((files[`${layout?.manifestsDir}/${component}.yaml`]?.mtimeMs ?? 0) > atMs) return false;
    // The kubelet kills what fails its liveness probe while other machines are down, and a restore stops all pods.
    const isOfOutage = manifestsChangedMs > atMs || bootsMs.some((bootMs) => bootMs > atMs - scaled(BOOT_MS));
    return (
      how === 'oom' ||
      (how === 'killed' && DEPENDENCY_ORDER.includes(component) && !isOfOutage && observed.takenAtMs - atMs < KILL_MS)
    );
  });
  const rank = (component: string) =>
    DEPENDENCY_ORDER.includes(component) ? DEPENDENCY_ORDER.indexOf(component) : DEPENDENCY_ORDER.length;
  const sorted = open.toSorted(
    (a, b) => rank(a.component) - rank(b.component) || Number(b.how === 'oom') - Number(a.how === 'oom'),
  );
  return [...Map.groupBy(sorted, ({ component }) => component).values()] as [Exit, ...Exit[]][];
}

function isTogether(exits: readonly Exit[]): boolean {
  const isPair = (a: Exit, b: Exit) =>
    a.machine !== b.machine && (a.how === 'oom' || Math.abs(a.atMs - b.atMs) < TOGETHER_MS);
  return exits.some((a) => exits.some((b) => isPair(a, b)));
}

const componentOf = ({ log }: Situation): string | undefined =>
  log && ('pod' in log ? log.pod : log.unit.replace(/\.service$/, ''));

/** The findings that only say that a component is down. */
function downIn(situations: readonly Situation[], component: string): readonly Situation[] {
  return situations.filter(
    (one) =>
      isSymptom(one) && one.id !== 'etcd-silent' && machineOf(one) !== undefined && componentOf(one) === component,
  );
}

function stepAfterKill(spec: ClusterSpec, observed: Observation, exits: readonly [Exit, ...Exit[]]): NextStep {
  const [{ machine, component, how, pod, isMachineFull }] = exits;
  if (how !== 'oom')
    return inspectWith(
      onMachine(
        machine,
        'journalctl',
        `--since=@${Math.floor(exits[0].atMs / 1000) - 60}`,
        `--until=@${Math.ceil(exits[0].atMs / 1000) + 5}`,
        '--no-pager',
      ),
      'shows the minute before the kill: a failed liveness probe, the kernel, or a login',
    );
  if (isMachineFull) return moreMachineMemory(machine);
  if (pod === undefined || Object.hasOwn(MEMORY_LIMITS, component))
    return moreMemory(spec, observed, component, machinesIn(exits));
  return inspectWith(kubectl('-n', pod.namespace, 'describe', 'pod', pod.name), 'shows its memory limit; raise that');
}

/** Kills that the machines have recorded, and components that are down on several machines. */
export function sharedFailures(
  spec: ClusterSpec,
  observed: Observation,
  reports: Reports | undefined,
  situations: readonly Situation[],
): readonly Cause[] {
  const kills = (reports ? killsOf(observed, reports) : []).filter(
    (exits) => isTogether(exits) || (exits[0].how === 'oom' && downIn(situations, exits[0].component).length > 0),
  );
  const killed = kills.map((exits): Cause => {
    const [{ component, how }] = exits;
    const machines = machinesIn(exits);
    const symptoms = downIn(situations, component);
    // A recent OOM kill counts as an outage, because the components that depend on this one recover later.
    const isDown = symptoms.length > 0 || (how === 'oom' && observed.takenAtMs - lastOf(exits) < scaled(TOGETHER_MS));
    const finding: Situation = {
      id: 'replicas-failed',
      severity: isDown ? 'fault' : 'past',
      title: `${component} ${how === 'oom' ? 'ran out of memory' : 'was killed'} on ${abbreviateNames(machines)}`,
      found: [
        ...exits
          .slice(0, SHOWN)
          .map(({ machine, words, atMs }) => `${machine}: ${words}, ${age(observed.takenAtMs - atMs)} ago`),
        ...(how === 'oom' && growsWithObjects(component, 'memory') ? storedLines(reports?.stored) : []),
        ...(symptoms.length === 0 && (!isDown || situations.length === 0)
          ? ['it runs again, and the cause may return']
          : []),
      ],
      where: machines,
      ...stepAfterKill(spec, observed, exits),
    };
    return { finding, symptoms, precedes: (one) => isDown && (isSymptom(one) || one.id === 'no-leader-elected') };
  });
  const components = new Set(situations.flatMap((one) => componentOf(one) ?? []));
  const down = [...components].filter((component) => !kills.some(([first]) => first.component === component));
  return [...killed, ...down.flatMap((component) => failingEverywhere(component, downIn(situations, component)))];
}

/** Replicas with different errors have different causes. */
function failingEverywhere(component: string, down: readonly Situation[]): readonly Cause[] {
  const errorOf = ({ lastError }: Situation) => lastError?.text.replace(/\d+/g, '') ?? '';
  return [...Map.groupBy(down, errorOf).values()].flatMap(([first, ...others]) => {
    if (first === undefined || others.length === 0) return [];
    const same = [first, ...others];
    const machines = same.flatMap(machinesOf);
    const consequences = [...new Set(same.flatMap((one) => one.consequences ?? []))];
    const finding: Situation = {
      ...first,
      title: `${component} fails on ${abbreviateNames(machines)}`,
      found: same.slice(0, SHOWN).flatMap((one) => one.found.map((text) => `${machineOf(one)}: ${text}`)),
      where: machines,
      covers: same,
      ...(consequences.length > 0 && { consequences }),
    };
    return { finding, replaces: same, precedes: isSymptom };
  });
}

/** Notes for OOM kills that have caused no outage, and that no other finding reports. */
export function killNotes(
  spec: ClusterSpec,
  observed: Observation,
  reports: Reports,
  situations: readonly Situation[],
): readonly Finding[] {
  const isReported = ({ machine }: Exit) =>
    situations.some((one) => one.id === 'replicas-failed' && machinesOf(one).includes(machine));
  return killsOf(observed, reports)
    .filter(([first]) => first.how === 'oom' && !isReported(first))
    .map((exits) => {
      const { command, kind, does } = stepAfterKill(spec, observed, exits);
      const killed = `${exits[0].component} ran out of memory on ${exits[0].machine}, ${age(observed.takenAtMs - lastOf(exits))} ago`;
      const stored = growsWithObjects(exits[0].component, 'memory') ? storedLines(reports.stored) : [];
      const title = [killed, ...stored, `The command ${does}`].join('. ');
      return { id: 'limit-near', severity: 'risk', title, command, kind, more: 'docs/runbooks/replicas-failed.md' };
    });
}
