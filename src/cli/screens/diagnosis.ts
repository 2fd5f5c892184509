// The output of `quorate diagnose`.

import type { ConditionProblem } from '../../cluster/health/condition.ts';
import { isLostQuorum } from '../../cluster/health/etcd-conditions.ts';
import type { Situation } from '../../cluster/health/finding.ts';
import { STEP_LABELS } from '../../cluster/next-step.ts';
import type { Note } from '../../cluster/policies/notes.ts';
import { count } from '../../core/terminal/format.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import type { Diagnosis } from '../../diagnosis/diagnose.ts';
import { groupBy } from '../../spec/checks/view.ts';
import { noteLines } from '../render/notes.ts';
import { renderConditions } from './conditions.ts';
import { renderSuspects } from './suspects.ts';

export function renderDiagnosis(diagnosis: Diagnosis, theme: Theme): string {
  const suspects = renderSuspects(diagnosis.suspects ?? [], theme).map((block) => `\n${block}`);
  return [renderVerdict(diagnosis, theme), ...suspects, ...noteLines(diagnosis.notes ?? [], theme)].join('\n');
}

/** No check starts a pod, so these can be at work without a failed check. */
const OF_DAMAGE: readonly Note['id'][] = ['next-boot', 'differs-from-peers'];

function renderVerdict(
  { cluster, situations, checks, problems, unexplained, undecided, notes = [] }: Diagnosis,
  theme: Theme,
): string {
  const { style, glyphs } = theme;
  if (situations.length > 0) return renderFindings(situations, unexplained, theme);
  if (undecided !== undefined)
    return `${renderConditions(undecided, theme)}\nwhether cluster ${cluster} needs recovery is unknown`;
  if (problems.length === 0 && notes.some(({ id }) => OF_DAMAGE.includes(id)))
    return style.yellow(
      `${glyphs.warning} cluster ${cluster} passes its checks, but the following can break it, or already has`,
    );
  if (problems.length === 0) return `${style.green(glyphs.ok)} cluster ${cluster} needs no recovery`;
  return [
    `${style.red(glyphs.failed)} cluster ${cluster} is unhealthy, and no repair is known for it: ${count(problems.length, 'problem')}`,
    ...problemLines(unexplained, theme),
    ...checks.map(({ evidence, fix }) => `  ${glyphs.bullet} possible cause: ${evidence}; ${fix}`),
    `  wait for it to recover: ${style.cyan('quorate health --wait')}`,
    `  compare it with the cluster file: ${style.cyan('quorate plan')}`,
  ].join('\n');
}

function renderFindings(
  situations: readonly Situation[],
  unexplained: readonly ConditionProblem[],
  theme: Theme,
): string {
  const { style, glyphs } = theme;
  const outage = unexplained.find(isLostQuorum);
  const others = unexplained.filter((one) => !isLostQuorum(one));
  return [
    ...(outage === undefined
      ? []
      : [`${style.red(glyphs.failed)} ${style.bold('etcd reports no quorum')}: ${outage.text}`]),
    ...situations.map((situation) => renderSituation(situation, theme)),
    ...(others.length === 0 ? [] : [renderUnexplained(others, theme)]),
  ].join('\n\n');
}

function renderUnexplained(unexplained: readonly ConditionProblem[], theme: Theme): string {
  const { style, glyphs } = theme;
  const lines = problemLines(unexplained, theme);
  return [
    `${style.red(glyphs.failed)} ${style.bold(`${count(lines.length, 'more problem')}, which may have another cause`)}`,
    ...lines,
    `  fix the findings above, then check again: ${style.cyan('quorate diagnose')}`,
  ].join('\n');
}

/** One line for each condition. */
function problemLines(problems: readonly ConditionProblem[], { glyphs }: Theme): readonly string[] {
  return [...groupBy(problems, ({ title }) => title)].map(
    ([title, own]) => `  ${glyphs.bullet} failed: ${title}: ${own.map(({ text }) => text).join('; ')}`,
  );
}

function renderSituation(situation: Situation, { style, glyphs }: Theme): string {
  const { title, found, lastError, consequences = [], kind, does, command, id } = situation;
  return [
    `${style.red(glyphs.failed)} ${style.bold(title)}`,
    ...found.map((text) => `  ${glyphs.bullet} ${text}`),
    ...(lastError ? [`  ${glyphs.bullet} ${lastError.component} says: ${lastError.text}`] : []),
    ...consequences.map((text) => style.dim(`  ${glyphs.bullet} likely consequence: ${text}`)),
    `  ${STEP_LABELS[kind]}: ${style.cyan(command)}`,
    `    ${does}`,
    `    ${style.dim(`more: docs/runbooks/${id}.md`)}`,
  ].join('\n');
}
