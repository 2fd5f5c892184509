import { Argument, Option } from 'commander';
import { openFleet } from '../../change/open/open-fleet.ts';
import { finishedInspection } from '../../cluster/observe/inspect-cluster.ts';
import { FAMILIES } from '../../core/error-codes.ts';
import { QuorateError } from '../../core/errors.ts';
import { bytes, count } from '../../core/terminal/format.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import { shellQuote } from '../../core/text.ts';
import { gatherQuickly } from '../../diagnosis/gather/gather.ts';
import { judgeCluster } from '../../diagnosis/judge.ts';
import { DEFAULT_WORKERS, type SupportReport, writeSupportBundle } from '../../support/support-bundle.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../command.ts';
import { COMMIT, VERSION } from '../version.ts';

const MAX_LINES = 100_000;

export const command: CommandDefinition = {
  kind: 'SupportBundle',
  description:
    'Writes one archive with versions, configuration, status, journals and the logs of cluster components. It removes keys, tokens and the values of Secrets, and uploads nothing. It works on a broken cluster: the exit code is 12 if it wrote the archive but could not read everything.',
  examples: [
    ['quorate support-bundle', 'writes quorate-support-CLUSTER-TIME.tar.gz'],
    ['quorate support-bundle cp1 worker2 --lines 20000', 'longer logs of two machines'],
  ],
  takes: ['cluster', 'timeout'],
  arguments: [
    new Argument(
      '[machines...]',
      `the machines to take logs from (default: all, but at most ${DEFAULT_WORKERS} workers)`,
    ),
  ],
  options: [
    new Option('--out <file>', 'the archive to write; it must not exist'),
    new Option('--lines <n>', 'lines of each log').default(2000).argParser(parseLines),
  ],
};

interface Flags {
  readonly out?: string;
  readonly lines: number;
}

function parseLines(text: string): number {
  if (/^[1-9]\d*$/.test(text) && Number(text) <= MAX_LINES) return Number(text);
  throw new QuorateError('USAGE', `--lines must be a number from 1 to ${MAX_LINES}, not "${text}"`);
}

export async function run(
  session: Session,
  { args: [names], options }: Invocation<Flags, [string[]]>,
): Promise<Result> {
  const spec = await session.spec();
  const time = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
  const fleet = openFleet(session.ctx, spec);
  const report = await writeSupportBundle(session.ctx, fleet, {
    path: options.out ?? `quorate-support-${spec.name}-${time}.tar.gz`,
    machines: names.length === 0 ? undefined : [...new Set(names)],
    lines: options.lines,
    diagnose: async (observed) => {
      const { findings: _findings, ...views } = judgeCluster(
        spec,
        await gatherQuickly(session.ctx, fleet, finishedInspection(observed)),
      );
      return views;
    },
    version: {
      quorate: VERSION,
      commit: COMMIT,
      node: process.version,
      platform: `${process.platform}/${process.arch}`,
    },
  });
  return {
    data: report,
    text: (theme) => render(report, spec.machines.length, theme),
    ...(report.unread.length === 0 ? {} : { exitCode: FAMILIES.incomplete }),
  };
}

function render(report: SupportReport, allMachines: number, { style, glyphs }: Theme): string {
  const { path, files, sizeBytes, machines, searchedSecrets, unread } = report;
  return [
    `${style.green(glyphs.ok)} wrote ${path}: ${count(files.length, 'file')}, ${bytes(sizeBytes)}, for ${machines.length} of ${count(allMachines, 'machine')}`,
    `  searched for ${count(searchedSecrets, 'secret')}; names and addresses are not removed`,
    ...unread.map(({ what, why }) => style.yellow(`${glyphs.warning} could not read ${what}: ${why}`)),
    `review it before you share it: ${style.bold(`tar -xzf ${shellQuote(path)}`)}`,
  ].join('\n');
}
