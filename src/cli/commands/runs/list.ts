import { Option } from 'commander';
import type { RunSummary } from '../../../change/engine/run-report.ts';
import { listRuns } from '../../../change/engine/runs.ts';
import { QuorateError } from '../../../core/errors.ts';
import { age } from '../../../core/terminal/format.ts';
import { renderTable } from '../../../core/terminal/table.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { formatDuration } from '../../../core/wait.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { paintOutcome } from '../../screens/run-outcome.ts';
import { STORED_RUN_OPTIONS, selectedClusterName } from '../../stored-runs.ts';

/** Fits on a terminal. */
const DEFAULT_LINES = 20;

export const command: CommandDefinition = {
  kind: 'RunList',
  description:
    'Lists the runs on this host with command, time, duration, number of steps and outcome. A run that was killed is shown as interrupted; run the same command again to continue it.',
  examples: [
    ['quorate runs list', ''],
    ['quorate runs list --cluster demo -n 5', ''],
    ['quorate runs list -o json', 'as JSON'],
  ],
  options: [
    ...STORED_RUN_OPTIONS,
    new Option('-n, --lines <n>', 'how many').default(DEFAULT_LINES).argParser(parseLines),
  ],
};

function parseLines(text: string): number {
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new QuorateError('USAGE', `"${text}" is not a number of lines`, { hint: 'pass a whole number, such as 20' });
}

export async function run(
  session: Session,
  { options: { lines } }: Invocation<{ readonly lines: number }>,
): Promise<Result> {
  const runs = await listRuns({ ...(await selectedClusterName(session)), limit: lines });
  return { data: { runs }, text: (theme) => renderRuns(runs, theme) };
}

export function renderRuns(runs: readonly RunSummary[], theme: Theme, nowMs = Date.now()): string {
  if (runs.length === 0) return 'no runs are recorded';
  return renderTable<RunSummary>(
    [
      { header: 'RUN', value: ({ id }) => id },
      { header: 'VERB', value: ({ verb }) => verb },
      { header: 'CLUSTER', value: ({ cluster }) => cluster },
      { header: 'WHEN', value: ({ startedMs }) => `${age(nowMs - startedMs)} ago` },
      { header: 'TOOK', value: ({ durationMs }) => formatDuration(durationMs), align: 'right' },
      { header: 'STEPS', value: ({ steps }) => String(steps), align: 'right' },
      {
        header: 'OUTCOME',
        value: ({ outcome }) => outcome,
        paint: (text, { outcome }) => paintOutcome(outcome, text, theme),
      },
    ],
    runs,
    theme,
  );
}
