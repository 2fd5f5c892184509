import { Option } from 'commander';
import { type PruneReport, pruneBackups } from '../../../backup/backups.ts';
import { FAMILIES } from '../../../core/error-codes.ts';
import { QuorateError } from '../../../core/errors.ts';
import { count } from '../../../core/terminal/format.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { problemLines } from './shared.ts';

export const command: CommandDefinition = {
  kind: 'SnapshotPrune',
  description:
    'Removes backups of this cluster with all their copies, from control planes, the bucket and this host: those older than --older-than, and all but the newest --keep. Without options, the retention in cluster.yaml applies. The newest backup, the newest with a correct checksum and the newest in the bucket always stay. It lists what it will remove, and asks. Exits with 12 if it could not reach every location.',
  examples: [
    ['quorate backup prune', 'according to the retention in cluster.yaml'],
    ['quorate backup prune --older-than 7d', ''],
    ['quorate backup prune --keep 10 --yes', 'in a script'],
    ['quorate backup prune --cluster-id 1f0c2a9e --keep 1', 'those of an earlier cluster with this name'],
  ],
  takes: ['cluster', 'act'],
  options: [
    new Option('--older-than <age>', 'remove backups older than this: 12h, 7d, 4w').argParser(parseAge),
    new Option('--keep <n>', 'how many of the newest backups to keep').argParser(parseKeep),
    new Option('--cluster-id <id>', 'prune the backups of another cluster, as quorate backup list names it'),
  ],
};

const DAY_MS = 86_400_000;
const UNIT_MS: Readonly<Record<string, number>> = { m: 60_000, h: 3_600_000, d: DAY_MS, w: 7 * DAY_MS };

/** Milliseconds of 30m, 12h, 7d or 4w, as in etcd.snapshots.retention. */
function parseAge(text: string): number {
  const [, number, unit = ''] = /^([1-9]\d*)([mhdw])$/.exec(text) ?? [];
  if (number !== undefined) return Number(number) * (UNIT_MS[unit] ?? 0);
  throw new QuorateError('USAGE', `"${text}" is not an age`, { hint: 'write it as 12h, 7d or 4w' });
}

function parseKeep(text: string): number {
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new QuorateError('USAGE', `"${text}" is not a number of backups`, { hint: 'keep at least one: --keep 1' });
}

interface PruneFlags {
  readonly olderThan?: number;
  readonly keep?: number;
  readonly clusterId?: string;
}

export async function run(
  session: Session,
  { options: { olderThan, keep, clusterId } }: Invocation<PruneFlags>,
): Promise<Result> {
  const spec = await session.spec();
  const age = olderThan ?? (keep === undefined ? parseAge(spec.etcd.snapshots.retention) : undefined);
  const report = await pruneBackups(session.ctx, spec, {
    cutoffMs: age && Date.now() - age,
    keep,
    clusterId,
    confirm: async (archives) => {
      const lines = archives.map(({ name, places }) => `  ${name}  (${places.join(', ')})`);
      session.show(() => ['to be removed:', ...lines].join('\n'));
      await session.confirm(`Remove ${archives.length === 1 ? 'this backup' : `these ${archives.length} backups`}?`);
    },
  });
  const exitCode = report.problems.length === 0 ? 0 : FAMILIES.incomplete;
  return { data: report, text: (theme) => render(report, theme), exitCode };
}

function render({ removed, kept, problems }: PruneReport, theme: Theme): string {
  const { style, glyphs } = theme;
  const what = removed.length === 0 ? 'nothing to remove' : `removed ${removed.join(', ')}`;
  const where = problems.length === 0 ? '' : ' in the reachable locations';
  return [
    `${problems.length === 0 ? style.green(glyphs.ok) : style.yellow(glyphs.warning)} ${what}; ${count(kept, 'backup')} left${where}`,
    ...problemLines(problems, theme),
  ].join('\n');
}
