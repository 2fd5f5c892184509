// An assessment on a terminal: what is down, what users reach, and what to do first. `--all` adds every failure.
import { memoizeByObject } from '../../core/per-object.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { count } from '../../core/terminal/format.ts';
import { signOf } from '../../core/terminal/sign.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import type { Application } from '../findings.ts';
import { NEEDED, type Needed } from '../model/limits.ts';
import { caveatOf, foldedLines, screenRow } from './application-words.ts';
import { commandOf, type FixGroup, fixGroups, helpOf, sameFor, yamlOf } from './fix-words.ts';
import { hanging, paint, signed, table } from './layout.ts';
import * as words from './words.ts';

interface Limits {
  readonly reached: number;
  readonly inside: number;
  readonly fixes: number;
  /** Of those fixes, how many show their command. */
  readonly commands: number;
  readonly lines: number;
}

const SCREEN_LINES = 40;
const LEAST: Limits = { reached: 2, inside: 1, fixes: 1, commands: 0, lines: 1 };
/** What the free lines are used for, in this order. */
const GROWTH: readonly (readonly [keyof Limits, upTo: number])[] = [
  ['reached', 4],
  ['fixes', 2],
  ['inside', 2],
  ['fixes', 3],
  ['commands', 1],
  ['reached', 6],
  ['inside', 3],
  ['lines', 2],
  ['reached', 20],
  ['inside', 10],
  ['lines', 6],
];
const ALL: Limits = { reached: Infinity, inside: Infinity, fixes: Infinity, commands: Infinity, lines: Infinity };

interface Screen {
  readonly report: words.Assessment;
  readonly theme: Theme;
  readonly limits: Limits;
}

export function renderAssessment(assessment: words.Assessment, theme: Theme, showsAll = false): string {
  const report = escapeControlCharacters(assessment);
  const join = (blocks: readonly string[][]) =>
    blocks.flatMap((lines) => (lines.length === 0 ? [] : lines.join('\n'))).join('\n\n');
  if (showsAll) {
    const screen = { report, theme, limits: ALL };
    // On a terminal, the first line has scrolled away by then.
    return join([
      ...overview(screen),
      ...failures(screen),
      ...details(screen),
      Number.isFinite(theme.width) ? verdict(screen) : [],
    ]);
  }
  let limits = LEAST;
  for (const [what, upTo] of GROWTH) {
    for (let more = limits[what] + 1; more <= upTo; more++) {
      const wider = { ...limits, [what]: more };
      if (join(overview({ report, theme, limits: wider })).split('\n').length > SCREEN_LINES) break;
      limits = wider;
    }
  }
  return join(overview({ report, theme, limits }));
}

const [groupsOf, foldedOf] = [memoizeByObject(fixGroups), memoizeByObject(foldedLines)];

function overview(screen: Screen): string[][] {
  const { report, theme, limits } = screen;
  const reached = report.applications.filter(words.isReached);
  const inside = report.applications.filter(({ kind }) => kind === 'cluster' || kind === 'internal');
  const caveats = [...firstOf(reached, limits.reached), ...firstOf(inside, limits.inside)].flatMap(
    (one) => caveatOf(one) ?? [],
  );
  const notes = [...new Set(caveats.filter((one, index) => caveats.indexOf(one) < index))];
  const folded = foldedOf(report)
    .slice(0, 3 + limits.lines)
    .flatMap(([tone, text]) => signed(tone, text, theme));
  const down = words.downNow(report.risks);
  const hint =
    limits === ALL
      ? []
      : hanging('', '--all shows every failure and fix; --html FILE writes a page.', theme, theme.style.dim);
  return [
    answer(screen),
    section(screen, 'New since the baseline', sinceBaseline(screen), limits.reached),
    section(screen, 'Down now', down.length < 2 ? [] : down.map((one) => signed('failed', one, theme)), limits.reached),
    headed(theme, 'What users reach', applications(screen, reached, limits.reached, notes)),
    headed(theme, 'Inside the cluster', [...applications(screen, inside, limits.inside, notes), ...folded]),
    notes.flatMap((note, index) => hanging(`  [${index + 1}] `, note, theme)),
    fixes(screen),
    [...remarks(screen), ...hint],
  ];
}

function headed({ style }: Theme, heading: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [style.bold(heading), ...lines];
}

function section({ theme }: Screen, heading: string, items: readonly string[][], limit: number): string[] {
  const hidden = items.length > limit ? `, the first ${limit} of ${items.length}` : '';
  return headed(theme, heading + hidden, items.slice(0, limit).flat());
}

function verdict({ report, theme }: Screen): string[] {
  const { baseline } = report;
  const state = words.stateOf(report);
  const tone = state === 'at-risk' ? 'failed' : state === 'unknown' ? 'unknown' : 'ok';
  const news =
    baseline &&
    (baseline.added.length === 0 ? 'No outage is' : count(baseline.added.length, 'finding is', 'findings are'));
  const text = baseline
    ? `${news} new since the baseline: ${baseline.known} known, ${baseline.gone} gone`
    : words.answerOf(report);
  return hanging(`${signOf(tone, theme)} `, `${text}.`, theme, (line) => theme.style.bold(paint(tone, line, theme)));
}

function answer(screen: Screen): string[] {
  const { report, theme } = screen;
  const about = [report.name ?? [], ...words.about(report)].flat().join(` ${theme.glyphs.bullet} `);
  return [...verdict(screen), ...hanging('  ', about, theme, theme.style.dim)];
}

function sinceBaseline({ report: { baseline }, theme }: Screen): string[][] {
  return [
    ...(baseline?.added ?? []).map((one) => signed('failed', one, theme)),
    ...(baseline?.addedUnknowns ?? []).map((one) => signed('unknown', one, theme)),
  ];
}

const firstOf = <T>(all: readonly T[], limit: number) => (all.length <= limit + 1 ? all : all.slice(0, limit));

function applications(
  { theme, report }: Screen,
  all: readonly Application[],
  limit: number,
  notes: string[],
): string[] {
  const shown = firstOf(all, limit).map((one) => screenRow(one, report, notes));
  const rest = all.slice(shown.length);
  const stopping = rest.filter((one) => words.stops(one) || one.down).length;
  const which =
    stopping === rest.length ? 'which all stop' : `of which ${stopping || 'none'} stop${stopping > 1 ? '' : 's'}`;
  const more = `    and ${rest.length} more, ${which}`;
  return [...table(shown, theme), ...(rest.length === 0 ? [] : [theme.style.dim(more)])];
}

function fixes(screen: Screen): string[] {
  const { report, theme, limits } = screen;
  const groups = limits === ALL ? report.fixes.map((first) => ({ first, others: [] })) : groupsOf(report);
  const withCommand = groups.filter(({ first }) => first.patch).slice(0, limits.commands);
  const items = groups
    .slice(0, limits.fixes)
    .map((group) => fix(screen, group, report.fixes.indexOf(group.first), withCommand.includes(group)));
  const hidden = groups.length > limits.fixes ? `, of ${report.fixes.length} in all` : '';
  return headed(theme, `Fix first${hidden}`, items.flat());
}

function fix({ report, theme, limits }: Screen, group: FixGroup, index: number, showsPatch: boolean): string[] {
  const { first } = group;
  const help = helpOf(first);
  const command = first.patch && !showsPatch ? undefined : commandOf(first, report.kubectl);
  const note = [first.note, first.patch && !showsPatch && '--all has the command.', sameFor(group)]
    .filter(Boolean)
    .join(' ');
  // A command is not wrapped, to be copied.
  const code = command ?? (limits === ALL && first.draft ? yamlOf(first.draft) : undefined);
  return [
    ...hanging(`  ${index + 1}. `, `${first.title}${help === '' ? '' : ` (${help})`}`, theme),
    ...(note === '' ? [] : hanging('     ', note, theme)),
    ...(code?.split('\n') ?? []).map((line) => `     ${(command ? theme.style.cyan : theme.style.dim)(line)}`),
  ];
}

function remarks(screen: Screen): string[] {
  const { report, theme, limits } = screen;
  const risks = report.risks.filter((risk) => words.downNow([risk]).length === 0);
  const unseen = report.unknowns.filter(({ kind }) => kind !== undefined);
  const folded = limits === ALL || unseen.length < 3 ? [] : unseen;
  const kinds = words.listOf(
    folded.map(({ kind }) => NEEDED[kind as Needed].name),
    'and',
    5,
  );
  const texts = report.unknowns
    .filter((each) => !folded.includes(each) && (limits === ALL || !each.subject))
    .map(words.unknownWords);
  const unknowns = [...(kinds ? [`Not seen, or only in part: ${kinds}`] : []), ...texts].map((text) =>
    signed('unknown', text, theme),
  );
  return [
    ...section(
      screen,
      'Risks',
      risks.map((risk) => signed(words.riskTone(risk), words.riskWords(risk), theme)),
      limits.lines,
    ),
    ...section(screen, 'Unknown', unknowns, limits.lines),
    ...words.unknownHints(report).flatMap((hint) => hanging('  ', hint, theme)),
  ];
}

function failures({ report, theme }: Screen): string[][] {
  const all = words.joined(report.scenarios);
  const ordered = [...all.filter(words.isLoss), ...all.filter((each) => !words.isLoss(each))];
  const harmful = ordered
    .filter((each) => !words.isHarmless(each))
    .map((each) => {
      const rows = each.impacts.map((impact) => ({
        tone: words.toneOf(impact),
        name: words.subjectOf(impact),
        outcome: words.outcomeOf(impact),
        reason: words.reasonOf(impact),
      }));
      return [...hanging('', words.title(each), theme, theme.style.bold), ...table(rows, theme)];
    });
  const harmless = ordered
    .filter(words.isHarmless)
    .flatMap((each) => hanging(`${signOf('ok', theme)} `, words.harmless(each), theme));
  return [hanging('', `${words.headline(report)}.`, theme), ...harmful, harmless];
}

function details({ report, theme }: Screen): string[][] {
  const list = (heading: string, items: readonly string[]) =>
    headed(
      theme,
      heading,
      items.flatMap((text) => hanging('  - ', text, theme, theme.style.dim)),
    );
  return [
    list('Recognised', report.patterns.map(words.patternWords)),
    list('Not modelled', report.notModelled.map(words.notModelledWords)),
  ];
}
