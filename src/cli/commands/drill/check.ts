import { Argument } from 'commander';
import type { Theme } from '../../../core/terminal/theme.ts';
import { renderDrillReport } from '../../../drills/report/terminal.ts';
import { checkDrill, type DrillCheck } from '../../../drills/reports.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { STORED_RUN_OPTIONS, selectedClusterName } from '../../options/stored-runs.ts';
import { exitCodeOf } from './options.ts';

export const command: CommandDefinition = {
  kind: 'DrillReport',
  description:
    'Re-evaluates the client results of an earlier run with the checks and limits of this release. Reads only files on this host. Exit codes: 0 all passed, 8 one failed, 9 the result is unknown or a scenario was skipped.',
  examples: [
    ['quorate drill check latest', ''],
    ['quorate drill check latest -f prod.yaml', 'the newest run of that cluster'],
    ['quorate drill check 20261121T2136', 'an id prefix is enough'],
  ],
  arguments: [new Argument('<drill-run>', 'a run id, an id prefix, or latest')],
  options: STORED_RUN_OPTIONS,
};

export async function run(session: Session, { args: [wanted] }: Invocation<object, [string]>): Promise<Result> {
  const check = await checkDrill(wanted, await selectedClusterName(session));
  const { report, former } = check;
  return {
    data: { ...report, ...(former === undefined ? {} : { former }) },
    text: (theme) => renderCheck(check, theme),
    exitCode: exitCodeOf(report.verdict),
  };
}

export function renderCheck({ report, former }: DrillCheck, theme: Theme): string {
  const { style, glyphs } = theme;
  const text = renderDrillReport(report, theme);
  if (former === undefined || former === report.verdict) return text;
  return `${style.yellow(glyphs.warning)} the verdict was ${former}, and is ${report.verdict} now\n\n${text}`;
}
