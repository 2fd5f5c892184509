import { interruptionWarning } from '../../assess/drains.ts';
import { irreversibleIn, type PlanReport, type PlanStep } from '../../change/engine/plan.ts';
import { describeDefaults } from '../../change/open/defaults/changes.ts';
import { type AffectedVolume, volumesIn } from '../../change/plan/affected-volumes.ts';
import { describeIrreversible, namesToConfirm } from '../../change/plan/irreversible.ts';
import { describeHeld } from '../../cluster/findings/upgrade-stage.ts';
import type { Note } from '../../cluster/findings/views.ts';
import { count } from '../../core/terminal/format.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import { noteLines } from '../render/notes.ts';
import { volumeTexts } from './volumes.ts';

interface Checked {
  readonly checks?: readonly { readonly state: string; readonly evidence: string; readonly fix?: string }[];
  readonly notes?: readonly Note[];
  readonly drift?: number;
}

/** Problems of the machines, then phases and steps. */
export function renderPlan(report: PlanReport & Checked, theme: Theme): string {
  const { style } = theme;
  const head = `${style.bold(report.cluster)}  Kubernetes ${report.kubernetesVersion} at ${report.endpoint}; ${report.quorum}`;
  const skipped = report.skipped.map(
    ({ name, reason }) => `${style.yellow(theme.glyphs.warning)} ${name} is skipped: ${reason.split('\n')[0]}`,
  );
  const problems = renderProblems(report, theme);
  const warnings = planWarnings(report).map((text) => `${style.yellow(theme.glyphs.warning)} ${text}`);
  const held = report.heldWorkers === undefined ? [] : [describeHeld(report.heldWorkers)];
  const above = [head, ...held, ...skipped, ...problems, ...warnings, ...noteLines(report.notes ?? [], theme)];
  const failures = (report.checks ?? []).filter(({ state }) => state === 'failed').length;
  const until = `until ${count(failures, 'problem')} above ${failures === 1 ? 'is' : 'are'} solved`;
  if (report.changes === 0) return [...above, withoutSteps(report, failures > 0 ? until : undefined)].join('\n');
  const phases = report.phases.map((phase) => renderPhase(phase, theme));
  const refusal = failures === 0 ? '' : `; quorate up refuses to run them ${until}`;
  const names = namesToConfirm(irreversibleIn(report));
  const gate = names.length === 0 ? '' : `; what cannot be taken back needs --confirm ${names.join(',')}`;
  return [...above, '', ...phases, '', `${count(report.changes, 'step')}${gate}${refusal}`].join('\n');
}

function withoutSteps(
  { skipped, incomplete, notes, drift }: PlanReport & Checked,
  refusedUntil: string | undefined,
): string {
  if (incomplete !== undefined) return 'no step can be planned from what was read; find the cause: quorate diagnose';
  if (refusedUntil !== undefined) return `no steps; quorate up refuses to run ${refusedUntil}`;
  if (notes?.some(({ id }) => id === 'object-edited' || id === 'unit-overridden'))
    return 'nothing to change: quorate up keeps the edits above';
  if (drift) return 'nothing to change: quorate up leaves the differences above';
  if (notes?.some(({ id }) => id === 'objects-unchecked'))
    return 'nothing to change, but some objects were not checked';
  if (notes?.some(({ id }) => id === 'host-file-unread')) return 'nothing to change, but some host files were not read';
  return `nothing to change${skipped.length > 0 ? ' on the reachable machines' : ': the cluster matches cluster.yaml'}`;
}

/** Warnings before the confirmation: manual changes that are lost, and what the plan would break. */
export function planWarnings(plan: Pick<PlanReport, 'phases' | 'incomplete' | 'changedDefaults'>): readonly string[] {
  const { phases, incomplete, changedDefaults } = plan;
  const steps = phases.flatMap((phase) => phase.steps);
  return [
    ...(incomplete === undefined ? [] : [`the plan is incomplete: ${incomplete}`]),
    ...(changedDefaults === undefined ? [] : [describeDefaults(changedDefaults)]),
    ...volumeTexts(planVolumes({ phases })),
    ...irreversibleIn({ phases }).map(describeIrreversible),
    ...revertedText(steps),
    ...interruptionWarning(steps.flatMap(({ interrupts = [] }) => interrupts)),
    ...new Set(steps.flatMap(({ warnings = [] }) => warnings)),
  ];
}

export function planVolumes({ phases }: Pick<PlanReport, 'phases'>): readonly AffectedVolume[] {
  return volumesIn(phases.flatMap(({ steps }) => steps));
}

/** The warning about manually changed files that the plan overwrites, if there are any. */
function revertedText(steps: readonly PlanStep[]): readonly string[] {
  const machines = new Map<string, string[]>();
  for (const { machine = '', reverts = [] } of steps)
    for (const path of reverts) machines.set(path, [...(machines.get(path) ?? []), machine]);
  if (machines.size === 0) return [];
  const files = [...machines].map(([path, names]) => `${path} on ${names.join(', ')}`);
  const kept = 'quorate import settings keeps the changes that cluster.yaml can express';
  return [`changed by hand, and reverted by this plan: ${files.join('; ')}. ${kept}`];
}

function renderProblems({ checks = [] }: Checked, { style, glyphs }: Theme): readonly string[] {
  return checks.flatMap(({ state, evidence, fix }) => [
    `${state === 'failed' ? style.red(glyphs.failed) : style.yellow(glyphs.warning)} ${evidence}`,
    ...(fix === undefined ? [] : [`    fix: ${fix}`]),
  ]);
}

function renderPhase({ title, steps }: PlanReport['phases'][number], theme: Theme): string {
  return [theme.style.cyan(title), ...groupAlike(steps).map((group) => renderGroup(group, theme))].join('\n');
}

/** Steps that differ only in their machine become one line: `cp1, cp2, cp3  write …`. */
function groupAlike(steps: readonly PlanStep[]): (readonly PlanStep[])[] {
  const groups = new Map<string, PlanStep[]>();
  for (const step of steps) {
    // Steps without a machine may differ only in parentheses.
    const what = step.machine === undefined ? step.id : step.title.replace(/\(.*\)$/, '');
    const key = [what, step.why, step.disruptive].join('\n');
    groups.set(key, [...(groups.get(key) ?? []), step]);
  }
  return [...groups.values()];
}

function renderGroup(group: readonly PlanStep[], { style }: Theme): string {
  const [first] = group;
  if (!first) return '';
  const machines = group.flatMap(({ machine }) => (machine === undefined ? [] : [machine])).join(', ');
  const mark = first.disruptive ? style.yellow('~') : style.green('+');
  // Shows the first machine's value; the gate is evaluated again for each machine.
  const quorum = first.quorum === undefined ? '' : style.yellow(`  ${first.quorum}`);
  const head = `  ${mark} ${machines === '' ? '' : `${style.bold(machines)}: `}${titleOf(group)}  ${style.dim(first.why)}${quorum}`;
  const lines = detailsOf(group).flatMap((detail) => detail.split('\n'));
  return [head, ...lines.map((line) => `      ${style.dim(line)}`)].join('\n');
}

/** Machines whose own details are shown. */
const SHOWN_MACHINES = 10;

/** Details that all machines share, then those of each. */
function detailsOf(group: readonly PlanStep[]): readonly string[] {
  const [first, ...others] = group.map(({ details = [] }) => details);
  const shared = (first ?? []).filter((detail) => others.every((details) => details.includes(detail)));
  const own = group.filter(({ details = [] }) => details.some((detail) => !shared.includes(detail)));
  const more = own.length - SHOWN_MACHINES;
  return [
    ...shared,
    ...own.slice(0, SHOWN_MACHINES).flatMap(({ machine, details = [] }) => {
      const lines = details.filter((detail) => !shared.includes(detail));
      return group.length === 1 ? lines : lines.map((detail) => `${machine}: ${detail}`);
    }),
    ...(more > 0 ? [`and on ${count(more, 'more machine')}`] : []),
  ];
}

/** The group's title. Text in parentheses is dropped if it differs between machines. */
function titleOf(group: readonly PlanStep[]): string {
  const titles = new Set(group.map(({ title }) => title));
  const [title = ''] = titles;
  return titles.size === 1 ? title : title.replace(/ *\(.*\)$/, '');
}
