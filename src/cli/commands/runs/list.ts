import { existsSync } from 'node:fs';
import { Option } from 'commander';
import { openFleet } from '../../../change/open/open-fleet.ts';
import { readHistory, type SharedRun } from '../../../change/records/history.ts';
import type { RunSummary } from '../../../change/records/run-report.ts';
import { listRuns } from '../../../change/records/runs.ts';
import { connectKube } from '../../../cluster/kube/connect.ts';
import { messageOf, QuorateError } from '../../../core/errors.ts';
import { escapeControlCharacters } from '../../../core/terminal/escape.ts';
import { age } from '../../../core/terminal/format.ts';
import { type Column, renderTable } from '../../../core/terminal/table.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { firstLine } from '../../../core/text.ts';
import { timeoutSignal } from '../../../core/time/time-factor.ts';
import { formatDuration, throwIfAborted } from '../../../core/time/wait.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { STORED_RUN_OPTIONS, selectedClusterName } from '../../options/stored-runs.ts';
import { paintOutcome } from '../../screens/run-outcome.ts';

/** Fits on a terminal. */
const DEFAULT_LINES = 20;
const WHAT_WIDTH = 50;
const READ_TIMEOUT_MS = 15_000;

export const command: CommandDefinition = {
  kind: 'RunList',
  description:
    'Lists the runs on this host with command, time, duration, number of steps and outcome. A run that was killed is shown as interrupted; run the same command again to continue it. With -f, --cluster or a ./cluster.yaml, it also shows who has changed that cluster, from any host.',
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
  const changes = (await sharedRuns(session))?.slice(0, lines);
  const text = (theme: Theme) =>
    [renderRuns(runs, theme), ...(changes?.length ? ['', renderChanges(changes, theme)] : [])].join('\n');
  return { data: { runs, changes }, text };
}

/** The journals must stay readable when the cluster is down or gone. */
async function sharedRuns({ ctx, options, spec }: Session): Promise<readonly SharedRun[] | undefined> {
  if ((options.file ?? options.cluster) === undefined && !existsSync('cluster.yaml')) return undefined;
  try {
    const own = { ...ctx, signal: AbortSignal.any([ctx.signal, timeoutSignal(READ_TIMEOUT_MS)]) };
    return escapeControlCharacters((await readHistory(await connectKube(own, openFleet(own, await spec())))).runs);
  } catch (error) {
    throwIfAborted(ctx);
    ctx.emit('warning', {
      text: `the runs of other hosts are unknown: ${firstLine(messageOf(error))}`,
      isLeftUndone: true,
    });
    return undefined;
  }
}

function renderChanges(changes: readonly SharedRun[], theme: Theme): string {
  const columns: readonly Column<SharedRun>[] = [
    { header: 'WHEN', value: ({ startedAt }) => startedAt.replace(/\.\d+Z/, 'Z') },
    { header: 'WHO', value: ({ who }) => who },
    { header: 'VERB', value: ({ verb }) => verb },
    { header: 'QUORATE', value: ({ quorate }) => quorate },
    { header: 'OUTCOME', value: ({ outcome }) => outcome },
    {
      header: 'WHAT',
      value: ({ what = '' }) =>
        what.length > WHAT_WIDTH ? `${what.slice(0, WHAT_WIDTH)}${theme.glyphs.ellipsis}` : what,
    },
  ];
  return `${theme.style.cyan('Changes, as the cluster records them')}\n${renderTable(columns, changes, theme)}`;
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
