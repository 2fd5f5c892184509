import { Argument, Option } from 'commander';
import { QuorateError } from '../../../core/errors.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import type { BlastRadius } from '../../../drills/planning/blast-radius.ts';
import { SEED_LIMIT } from '../../../drills/planning/select.ts';
import { renderDrillReport, renderRunLine } from '../../../drills/report/terminal.ts';
import { checkReportFiles, exportReport } from '../../../drills/reports.ts';
import { type DrillOptions, type DrillResult, runDrills } from '../../../drills/run.ts';
import { parseWatch, type Watch } from '../../../drills/watched/parse.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { parseDuration } from '../../options/duration.ts';
import {
  DRILL_FILTER_OPTIONS,
  type DrillFilterFlags,
  exitCodeOf,
  parseList,
  REPORT_FILE_OPTIONS,
  type ReportFileFlags,
} from './options.ts';
import { renderBlastRadius } from './radius.ts';

export const command: CommandDefinition = {
  kind: 'DrillReport',
  description:
    'Shows the possible impact, asks for confirmation, and runs the scenarios one after the other. Each repetition starts and ends with a healthy cluster. Faults are healed however the run ends, also after Ctrl-C; if this host crashed, quorate drill heal heals them. A scenario that fails does not stop the others, but a cluster that does not recover does. Exit codes: 0 all passed, 8 one failed, 9 the result is unknown or a scenario was skipped.',
  examples: [
    ['quorate drill run api-server-kill', 'one scenario, once'],
    ['quorate drill run --family etcd --repeat 5', 'five times each, to see how much the figures vary'],
    ['quorate drill run --all --exclude soak-idle --yes', 'unattended, without the half-hour scenario'],
    ['quorate drill run --suite ci --junit drills.xml -y', 'what CI runs'],
    ['quorate drill run etcd-follower-kill --target cp2 --seed 7', 'a fixed target and reproducible choices'],
    [
      'quorate drill run worker-power-off --watch service/shop/web',
      'the predicted and the measured outage of a Service',
    ],
  ],
  takes: ['cluster', 'act'],
  diagnosesWaits: false,
  arguments: [new Argument('[scenarios...]', 'names, as shown by quorate drill list')],
  options: [
    ...DRILL_FILTER_OPTIONS,
    new Option(
      '--all',
      'all scenarios that apply to the cluster; those that it cannot tolerate need --beyond-tolerance',
    ),
    new Option('--exclude <scenarios>', 'leave out these scenarios: a,b').argParser(parseList),
    new Option('--repeat <n>', 'repetitions of each scenario').default(1).argParser(parseRepeat),
    new Option('--seed <n>', 'make the same choices as the run with this seed (default: random)').argParser(parseSeed),
    new Option('--target <machine>', 'the machine to target, if the scenario allows a choice'),
    new Option(
      '--beyond-tolerance',
      'allow scenarios that take down more than the cluster tolerates: clients will fail',
    ),
    new Option(
      '--hold <duration>',
      'let faults last at least this long, for example until alerts fire (docs/reference/alerts.md)',
    ).argParser(parseDuration),
    new Option(
      '--watch <service>',
      'also probe service/NAMESPACE/NAME[:PORT] or an HTTP URL, and compare its outage with the prediction; can be repeated',
    ).argParser(parseWatch),
    new Option('--light-probes', 'probe less often, for a busy host; may miss short outages'),
    new Option('--no-keep-going', 'stop after the first repetition that does not pass'),
    ...REPORT_FILE_OPTIONS,
  ],
};

function parseRepeat(text: string): number {
  if (/^[1-9]\d{0,3}$/.test(text)) return Number(text);
  throw new QuorateError('USAGE', `"${text}" is not a number of repetitions`, {
    hint: 'pass a whole number up to 9999, such as 5',
  });
}

function parseSeed(text: string): number {
  if (/^\d{1,10}$/.test(text) && Number(text) < SEED_LIMIT) return Number(text);
  throw new QuorateError('USAGE', `"${text}" is not a seed`, { hint: `a whole number below ${SEED_LIMIT}` });
}

interface Flags extends ReportFileFlags, DrillFilterFlags {
  readonly all?: boolean;
  readonly exclude?: readonly string[];
  readonly repeat: number;
  readonly seed?: number;
  readonly target?: string;
  readonly beyondTolerance?: boolean;
  readonly hold?: number;
  readonly watch?: readonly Watch[];
  readonly lightProbes?: boolean;
  readonly keepGoing: boolean;
}

export async function run(
  session: Session,
  { args: [names], options }: Invocation<Flags, [string[]]>,
): Promise<Result> {
  await checkReportFiles(options);
  let radius: BlastRadius | undefined;
  const result = await runDrills(session.ctx, await session.spec(), {
    ...wishesOf(names, options),
    confirm: async (stated, seed) => {
      radius = stated;
      // Also with --yes: the log must show the possible impact.
      session.show((theme) => renderBlastRadius(stated, seed, theme));
      await session.confirm(`Inject these faults into cluster ${stated.cluster}?`);
    },
    onRun: (one) => session.show((theme) => renderRunLine(one, theme)),
  });
  const { report, directory, stopped } = result;
  await exportReport(session.ctx, report, options);
  return {
    data: { ...report, directory, radius, ...(stopped && { stopped }) },
    text: (theme) => renderDrillResult(result, theme),
    exitCode: exitCodeOf(report.verdict),
  };
}

function wishesOf(names: readonly string[], options: Flags): Omit<DrillOptions, 'confirm'> {
  const { family = [], suite = [], all = false, exclude = [], seed, target, hold, watch } = options;
  const { repeat, keepGoing, beyondTolerance = false, lightProbes = false } = options;
  return {
    choice: { names, families: family, suites: suite, all, exclude },
    repeat,
    keepGoing,
    beyondTolerance,
    lightProbes,
    ...(seed === undefined ? {} : { seed }),
    ...(target === undefined ? {} : { target }),
    ...(hold === undefined ? {} : { holdMs: hold }),
    ...(watch === undefined ? {} : { watches: watch }),
  };
}

export function renderDrillResult({ report, directory, stopped }: DrillResult, theme: Theme): string {
  const { style, glyphs } = theme;
  const [id = ''] = report.runs;
  return [
    renderDrillReport(report, theme),
    ...(stopped === undefined ? [] : ['', `${style.yellow(glyphs.warning)} not all scenarios ran: ${stopped}`]),
    '',
    style.dim(`show this again: quorate drill report ${id}; files: ${directory}`),
  ].join('\n');
}
