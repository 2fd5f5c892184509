import type { AdoptedReport } from '../../adopt/adopt.ts';
import type { AdoptionFinding } from '../../adopt/finding.ts';
import type { Ability, AdoptionReport } from '../../adopt/report.ts';
import { count } from '../../core/terminal/format.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import { shellJoin } from '../../core/text.ts';
import { DEFAULT_FILE } from '../options/global-options.ts';
import { uncopiedKeyLines } from './uncopied-key.ts';

interface Ending {
  /** The command ends after the report. */
  readonly isFinal?: boolean;
  /** The cluster file, for a dry run. */
  readonly printed?: string;
  /** The path of the cluster file, if it was written although the adoption stops. */
  readonly written?: string;
}

export function renderAdoption(
  report: AdoptionReport,
  theme: Theme,
  { isFinal, printed, written }: Ending = {},
): string {
  const { style } = theme;
  const { cluster, kubernetesVersion, endpoint, etcdTopology, level, machines, abilities, leftAlone, findings } =
    report;
  const width = Math.max(...machines.map(({ name }) => name.length));
  const blockers = findings.filter(({ severity }) => severity === 'blocker').length;
  const fileHint = written === DEFAULT_FILE ? '' : `; add to it: ${shellJoin(['-f', written ?? ''])}`;
  const end =
    blockers > 0
      ? `nothing was changed${written ? ' in the cluster' : ''}: ${count(blockers, 'problem stops', 'problems stop')} the adoption`
      : 'nothing was changed; to adopt the cluster, leave out --dry-run';
  return [
    `${style.bold(cluster)}  Kubernetes ${kubernetesVersion}, ${etcdTopology} etcd, ${endpoint ? `endpoint ${endpoint}` : 'no endpoint'}; level ${level}`,
    ...machines.map(
      ({ name, role, address, reached }) =>
        `  ${name.padEnd(width)}  ${role.padEnd(13)}  ${address}${reached ? '' : style.yellow('  not reached')}`,
    ),
    '',
    style.cyan('quorate can'),
    ...abilities.map((ability) => abilityLine(ability, abilities, theme)),
    '',
    style.cyan('quorate leaves alone'),
    ...leftAlone.map((what) => `  ${what}`),
    '',
    style.cyan(findings.length === 0 ? 'nothing is in the way' : 'in the way'),
    ...findings.flatMap((finding) => findingLines(finding, theme)),
    ...(printed === undefined ? [] : ['', style.cyan('the cluster file'), printed.trimEnd()]),
    ...(isFinal ? [''] : []),
    ...(written === undefined ? [] : [`wrote ${written}, so that the repair works without an adoption${fileHint}`]),
    ...(isFinal ? [end] : []),
  ].join('\n');
}

function abilityLine({ what, command, stoppedBy }: Ability, all: readonly Ability[], { style, glyphs }: Theme): string {
  const title = what.padEnd(Math.max(...all.map((one) => one.what.length)));
  if (stoppedBy.length === 0) return `  ${style.green(glyphs.ok)} ${title}  ${command}`;
  const why = stoppedBy.includes('level') ? 'needs level manage' : `not yet: ${stoppedBy.join(', ')}`;
  return style.dim(`  ${glyphs.skipped} ${title}  ${why}`);
}

function findingLines(
  { id, severity, unchecked, text, next }: AdoptionFinding,
  { style, glyphs }: Theme,
): readonly string[] {
  const glyph = { blocker: style.red(glyphs.failed), fault: style.yellow(glyphs.warning), note: glyphs.bullet }[
    severity
  ];
  return [
    `  ${unchecked ? style.yellow(glyphs.unknown) : glyph} ${text} ${style.dim(`[${id}]`)}`,
    `      next: ${next}`,
  ];
}

export function renderAdopted(report: AdoptedReport, file: string, theme: Theme): string {
  const { style, glyphs } = theme;
  const { cluster, changes, skipped, backupKey } = report;
  const quorate = (...words: string[]) =>
    style.bold(shellJoin(['quorate', ...words, ...(file === DEFAULT_FILE ? [] : ['-f', file])]));
  const done =
    changes === 0
      ? `cluster ${cluster} is already adopted; nothing to do`
      : `adopted cluster ${cluster}  ${count(changes, 'step')}`;
  return [
    `${skipped.length === 0 ? style.green(glyphs.ok) : style.yellow(glyphs.warning)} ${done}`,
    ...skipped.map(({ name, reason }) => style.yellow(`${glyphs.warning} ${name} was skipped: ${reason}`)),
    ...(backupKey === undefined ? [] : ['', ...uncopiedKeyLines(backupKey, theme)]),
    '',
    'next:',
    `  ${quorate('backup', 'save')}`,
    `  ${quorate('status')}`,
  ].join('\n');
}
