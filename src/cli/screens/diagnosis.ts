// The output of `quorate diagnose`.

import { STEP_LABELS } from '../../cluster/advice/next-step.ts';
import { type Severity, severityOf } from '../../cluster/findings/finding.ts';
import { bySeverity, type ConditionProblem, type PublishedSituation, pageOf } from '../../cluster/findings/views.ts';
import { isLostQuorum } from '../../cluster/health/etcd/quorum.ts';
import { count } from '../../core/terminal/format.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import type { Diagnosis } from '../../diagnosis/diagnose.ts';
import { noteLines } from '../render/notes.ts';
import { runLines } from '../render/run.ts';
import { renderConditions } from './conditions.ts';
import { renderSuspects } from './suspects.ts';

export function renderDiagnosis(diagnosis: Diagnosis, theme: Theme): string {
  const { situations, notes = [] } = diagnosis;
  const suspects = renderSuspects(diagnosis.suspects ?? [], theme).map((block) => `\n${block}`);
  const isPast = (one: PublishedSituation) => severityOf(one) === 'past';
  const past = situations.filter(isPast).map((one) => `\n${renderSituation(one, theme)}`);
  const present = { ...diagnosis, situations: situations.filter((one) => !isPast(one)) };
  const [worst] = bySeverity([...situations, ...notes]).map(severityOf);
  const run = runLines(diagnosis.run, theme, `  ${theme.glyphs.bullet} `);
  return [
    ...(run.length === 0 ? [] : [...run, '']),
    renderVerdict(present, worst, theme),
    ...suspects,
    ...noteLines(
      notes.filter(({ severity }) => severity !== 'note'),
      theme,
    ),
    ...past,
    ...noteLines(
      notes.filter(({ severity }) => severity === 'note'),
      theme,
    ),
    ...contextLines(diagnosis, theme),
  ].join('\n');
}

function contextLines(
  { recent, failingApplications = [], notCovered = [] }: Diagnosis,
  { style, glyphs }: Theme,
): readonly string[] {
  const more = failingApplications.length > 2 ? ` and ${failingApplications.length - 2} more` : '';
  const events = (recent ?? []).map(({ at, text }) => `  ${style.dim(`${at.slice(11, 19)} UTC`)}  ${text}`);
  const lines = [
    ...(events.length > 0 ? ['in the last hour:', ...events] : []),
    ...(recent?.length === 0 && notCovered.length === 0
      ? [style.dim('in the last hour: no crash, OOM kill, election or boot')]
      : []),
    ...(failingApplications.length > 0
      ? [style.dim(`application pods that fail: ${failingApplications.slice(0, 2).join(', ')}${more}`)]
      : []),
    ...notCovered.map((what) => style.yellow(`${glyphs.warning} not checked: ${what}`)),
  ];
  return lines.length > 0 ? ['', ...lines] : [];
}

/** Why a cluster that passes its checks gets no all-clear. */
const CAVEATS: Readonly<Partial<Record<Severity, string>>> = {
  blocked: 'Kubernetes reports the following',
  risk: 'the following can break it, or already has',
  past: 'the following has happened, and can happen again',
};
const COVERED = [
  '  checked: machines, etcd, API servers, nodes, pod network, DNS, add-ons,',
  "    controllers' warnings, limits and restarts",
  '  not checked: whether your applications work',
];

function renderVerdict(
  { cluster, situations, checks, problems, unexplained, undecided, next, run }: Diagnosis,
  worst: Severity | undefined,
  theme: Theme,
): string {
  const { style, glyphs } = theme;
  if (situations.length > 0) return renderFindings(situations, unexplained, theme);
  if (run?.state === 'running' && unexplained.length === 0)
    return `no other fault was found; when the run has ended, check again: ${style.cyan('quorate diagnose')}`;
  if (undecided !== undefined)
    return `${renderConditions(undecided, theme)}\nwhether cluster ${cluster} needs recovery is unknown`;
  const caveat = worst && CAVEATS[worst];
  if (problems.length === 0 && caveat)
    return style.yellow(`${glyphs.warning} cluster ${cluster} passes its checks, but ${caveat}`);
  if (problems.length === 0)
    return [
      `${style.green(glyphs.ok)} cluster ${cluster} needs no recovery`,
      ...COVERED.map((line) => style.dim(line)),
    ].join('\n');
  return [
    `${style.red(glyphs.failed)} cluster ${cluster} is unhealthy, and no repair is known for it: ${count(problems.length, 'problem')}`,
    ...problemLines(unexplained, theme),
    ...checks.map(({ evidence, fix }) => `  ${glyphs.bullet} possible cause: ${evidence}; ${fix}`),
    ...(next ? [`  ${STEP_LABELS[next.kind]}: ${style.cyan(next.command)}`, `    ${next.does}`] : []),
    `  compare it with the cluster file: ${style.cyan('quorate plan')}`,
  ].join('\n');
}

function renderFindings(
  situations: readonly PublishedSituation[],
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
  return [...Map.groupBy(problems, ({ title }) => title)].map(
    ([title, own]) => `  ${glyphs.bullet} failed: ${title}: ${own.map(({ text }) => text).join('; ')}`,
  );
}

function renderSituation(situation: PublishedSituation, { style, glyphs }: Theme): string {
  const { title, found, lastError, consequences = [], kind, does, command } = situation;
  const sign = severityOf(situation) === 'past' ? style.yellow(glyphs.warning) : style.red(glyphs.failed);
  return [
    `${sign} ${style.bold(title)}`,
    ...found.map((text) => `  ${glyphs.bullet} ${text}`),
    ...(lastError ? [`  ${glyphs.bullet} ${lastError.component} says: ${lastError.text}`] : []),
    ...consequences.map((text) => style.dim(`  ${glyphs.bullet} likely consequence: ${text}`)),
    `  ${STEP_LABELS[kind]}: ${style.cyan(command)}`,
    `    ${does}`,
    `    ${style.dim(`more: ${pageOf(situation)}`)}`,
  ].join('\n');
}
