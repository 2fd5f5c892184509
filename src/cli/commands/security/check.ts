import { Argument, Option } from 'commander';
import { FAMILIES } from '../../../core/error-codes.ts';
import { type Column, renderTable } from '../../../core/terminal/table.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import {
  type CheckedControl,
  checkSecurity,
  type SecurityReport,
  STATES,
  type State,
} from '../../../security/check.ts';
import { BENCHMARK, firstNames } from '../../../security/control.ts';
import { SECTIONS } from '../../../security/controls/index.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';

export const command: CommandDefinition = {
  kind: 'SecurityCheck',
  description: `Compares the running cluster with the ${BENCHMARK}: owners and modes of files, flags and configuration of running components, and objects in the API. Without --section it also checks that the firewall is loaded and that components run with the flags of their manifests. Shows what it found for each control, and how to fix what fails. Changes nothing. The exit code is 7 if a control fails, and 12 if something could not be read. Controls marked as yours to decide do not affect the exit code.`,
  examples: [
    ['quorate security check', 'the whole cluster'],
    ['quorate security check cp1 worker1', 'only these machines'],
    ['quorate security check --section 1.2 5', 'the API server, and policies'],
    ['quorate security check -o json > report.json', 'for an auditor'],
  ],
  takes: ['cluster'],
  arguments: [new Argument('[machine...]', 'only these machines, without cluster-wide controls')],
  options: [new Option('--section <numbers...>', 'only these sections or controls of the benchmark: 1.2 5.2.2')],
};

interface CheckFlags {
  readonly section?: readonly string[];
}

export async function run(
  session: Session,
  { args: [machines], options: { section } }: Invocation<CheckFlags, [machines: string[]]>,
): Promise<Result> {
  const report = await checkSecurity(session.ctx, await session.spec(), {
    ...(machines.length === 0 ? {} : { machines }),
    sections: section,
  });
  return { data: report, text: (theme) => renderSecurity(report, theme), exitCode: exitCodeOf(report) };
}

export function exitCodeOf({ controls, inForce, silent }: SecurityReport): number {
  const has = (wanted: State) => [...controls, ...inForce].some(({ state }) => state === wanted);
  if (has('failed')) return FAMILIES.kube;
  return has('unknown') || silent.length > 0 ? FAMILIES.incomplete : 0;
}

const HEADINGS: Readonly<Record<State, string>> = {
  failed: 'Failed',
  unknown: 'Not checked',
  yours: 'Yours to decide',
  passed: 'Passed',
  'not-applicable': 'Not applicable',
};

/** The summary, then every control: those that need attention first. */
export function renderSecurity(report: SecurityReport, theme: Theme): string {
  const { cluster, counts, controls, inForce, silent } = report;
  const { style, glyphs } = theme;
  const shown = STATES.filter((state) => counts[state] > 0);
  const summary = shown.map((state) => `${counts[state]} ${HEADINGS[state].toLowerCase()}`).join(', ');
  const code = exitCodeOf(report);
  const paint = code === 0 ? style.green : code === FAMILIES.incomplete ? style.yellow : style.red;
  const more = inForce.filter(({ state }) => state !== 'not-applicable');
  const beside = more.some(({ state }) => state === 'failed') ? '; an additional check failed' : '';
  return [
    `${paint(`cluster ${cluster}: ${summary}${beside}`)}  ${style.dim(report.benchmark)}`,
    ...silent.map(({ name, reason }) => style.yellow(`${glyphs.warning} ${name} is unreachable: ${reason}`)),
    ...(more.length === 0 ? [] : ['', style.bold('Additional checks'), ...controlLines(more, theme)]),
    '',
    renderTable(columns(controls), sectionsOf(controls), theme),
    ...shown.flatMap((state) => [
      '',
      style.bold(HEADINGS[state]),
      ...controlLines(
        controls.filter((control) => control.state === state),
        theme,
      ),
    ]),
  ].join('\n');
}

function sectionsOf(controls: readonly CheckedControl[]): readonly string[] {
  return [...SECTIONS.keys()].filter((section) => controls.some((control) => control.section === section));
}

function columns(controls: readonly CheckedControl[]): Column<string>[] {
  const count = (section: string, state: State) =>
    controls.filter((control) => control.section === section && control.state === state).length;
  return [
    { header: 'SECTION', value: (section) => `${section.padEnd(3)} ${SECTIONS.get(section)}` },
    ...STATES.map(
      (state): Column<string> => ({
        header: HEADINGS[state].toUpperCase(),
        value: (section) => String(count(section, state) || '-'),
        align: 'right',
      }),
    ),
  ];
}

const isOpen = (state: State) => state === 'failed' || state === 'yours' || state === 'unknown';

/** One line per control. Details that several controls share follow the last of them. */
function controlLines(controls: readonly CheckedControl[], theme: Theme): readonly string[] {
  return controls.flatMap((control, index) => {
    const next = controls[index + 1];
    const details = detailsOf(control, theme);
    const isShared = next !== undefined && detailsOf(next, theme).join('\n') === details.join('\n');
    return [headOf(control, theme), ...(isShared ? [] : details)];
  });
}

function headOf({ cis, title, state, evidence }: CheckedControl, { style, glyphs }: Theme): string {
  const signs: Readonly<Record<State, string>> = {
    failed: style.red(glyphs.failed),
    unknown: style.yellow(glyphs.unknown),
    yours: style.yellow(glyphs.warning),
    passed: style.green(glyphs.ok),
    'not-applicable': style.dim(glyphs.skipped),
  };
  const found = isOpen(state) ? '' : style.dim(evidence.map((each) => each.found).join('; '));
  return `${signs[state]} ${cis === '' ? '' : `${cis.padEnd(6)} `}${title}  ${found}`.trimEnd();
}

/** Evidence and fix, where something is left to do. */
function detailsOf({ state, evidence, fixes }: CheckedControl, { style }: Theme): readonly string[] {
  if (!isOpen(state)) return [];
  return [
    ...evidence.map(({ found, machines }) => `    ${machines ? `${firstNames(machines)}: ` : ''}${found}`),
    ...fixes.map((fix) => `    ${style.dim('fix:')} ${fix}`),
  ];
}
