import { Argument } from 'commander';
import { renderDrillReport } from '../../../drills/report/terminal.ts';
import { checkReportFiles, exportReport, reportDrills } from '../../../drills/reports.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { STORED_RUN_OPTIONS, selectedClusterName } from '../../options/stored-runs.ts';
import { exitCodeOf, REPORT_FILE_OPTIONS, type ReportFileFlags } from './options.ts';

export const command: CommandDefinition = {
  kind: 'DrillReport',
  description:
    'Shows the report of the newest run, or of the runs you name. Several runs, even from different clusters, are merged into one report: repetitions of the same scenario on the same failover profile are combined. All runs are re-evaluated with the checks and limits of this release.',
  examples: [
    ['quorate drill report', 'the newest run'],
    ['quorate drill report 20261121T2136 20261122T0900 --html drills.html', 'two runs in one report'],
    ['quorate drill report latest -o json', 'as JSON'],
  ],
  arguments: [new Argument('[drill-runs...]', 'run ids, id prefixes, or latest')],
  options: [...STORED_RUN_OPTIONS, ...REPORT_FILE_OPTIONS],
};

export async function run(
  session: Session,
  { args: [wanted], options }: Invocation<ReportFileFlags, [string[]]>,
): Promise<Result> {
  await checkReportFiles(options);
  const report = await reportDrills(wanted, await selectedClusterName(session));
  await exportReport(session.ctx, report, options);
  return {
    data: report,
    text: (theme) => renderDrillReport(report, theme),
    exitCode: exitCodeOf(report.verdict),
  };
}
