// An assessment on a terminal: the answer, the best fixes, then the failures from worst to harmless.

import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { signOf } from '../../core/terminal/sign.ts';
import { textWidth } from '../../core/terminal/style.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import type { Impact, Scenario } from '../findings.ts';
import * as words from './words.ts';

/** How much is shown without --all. */
const SHORT = { fixes: 3, nodes: 5, zones: 3, drains: 3, impacts: 6, names: 4, lines: 8 };
const ALL = Object.fromEntries(Object.keys(SHORT).map((name) => [name, Number.POSITIVE_INFINITY])) as typeof SHORT;
/** A longer name pushes only its own row to the right. */
const MAX_NAME_COLUMN = 40;
const MIN_TEXT_COLUMN = 30;

interface Screen {
  readonly report: words.Assessment;
  readonly theme: Theme;
  readonly limits: typeof SHORT;
}

export function renderAssessment(assessment: words.Assessment, theme: Theme, showsAll = false): string {
  const screen = { report: escapeControlCharacters(assessment), theme, limits: showsAll ? ALL : SHORT };
  const scenarios = words.joined(screen.report.scenarios);
  const ofKind = (wanted: Scenario['kind']): words.Shown[] => scenarios.filter(({ kind }) => kind === wanted);
  const losses = scenarios.filter(words.isLoss);
  const blocks = [
    answer(screen),
    fixes(screen),
    ...failures(
      screen,
      losses.filter(({ names }) => names.length > 0),
      screen.limits.nodes,
    ),
    ...failures(
      screen,
      losses.filter(({ names }) => names.length === 0),
      screen.limits.zones,
    ),
    ...failures(screen, ofKind('drain'), screen.limits.drains),
    ...failures(screen, ofKind('cold-start'), 1),
    risks(screen),
    unknowns(screen),
    notModelled(screen),
    // On a terminal, the first line has scrolled away by now.
    Number.isFinite(theme.width) ? verdict(screen) : [],
  ];
  return blocks.flatMap((lines) => (lines.length === 0 ? [] : lines.join('\n'))).join('\n\n');
}

function paint(tone: words.Tone, text: string, { style }: Theme): string {
  return { failed: style.red, warning: style.yellow, unknown: style.yellow, ok: style.green }[tone](text);
}

/** Wraps `text` between words and indents it to the end of `lead`; in a narrow terminal it starts below `lead`. */
function hanging(lead: string, text: string, theme: Theme, style = (line: string): string => line): string[] {
  const indent = textWidth(lead);
  if (indent > 8 && theme.width - indent < MIN_TEXT_COLUMN)
    return [lead.trimEnd(), ...hanging('      ', text, theme, style)];
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const longer = `${lines.at(-1)} ${word}`;
    if (lines.length > 0 && indent + textWidth(longer) < theme.width) lines[lines.length - 1] = longer;
    else lines.push(word);
  }
  return lines.map((line, index) => (index === 0 ? lead : ' '.repeat(indent)) + style(line));
}

function more(hidden: number, { style }: Theme, indent = '  '): string[] {
  return hidden > 0 ? [style.dim(`${indent}and ${hidden} more; --all shows everything`)] : [];
}

function verdict({ report, theme }: Screen): string[] {
  const tone = report.verdict === 'at-risk' ? 'failed' : report.verdict === 'unknown' ? 'unknown' : 'ok';
  const style = (line: string): string => theme.style.bold(paint(tone, line, theme));
  return hanging(`${signOf(tone, theme)} `, `${words.headline(report)}.`, theme, style);
}

function answer(screen: Screen): string[] {
  const { report, theme } = screen;
  const about = [report.name ?? [], ...words.about(report)].flat().join(` ${theme.glyphs.bullet} `);
  return [
    ...verdict(screen),
    ...words.summary(report).flatMap((sentence) => hanging('  ', sentence, theme)),
    ...hanging('  ', about, theme, theme.style.dim),
  ];
}

function fixes({ report, theme, limits }: Screen): string[] {
  if (report.fixes.length === 0) return [];
  const { style } = theme;
  const lines = report.fixes.slice(0, limits.fixes).flatMap((fix, index) => {
    const [help, command] = [words.helpOf(fix), words.commandOf(fix, report.kubectl)];
    const title = hanging(`  ${index + 1}. `, `${fix.title}${help === '' ? '' : ` (${help})`}`, theme);
    // A command stays on one line, to be copied.
    return [...title, ...(command === undefined ? [] : [`     ${style.cyan(command)}`])];
  });
  const hidden = report.fixes.length - limits.fixes;
  return [style.bold('Fix first'), ...lines, ...more(hidden, theme)];
}

function failures(screen: Screen, scenarios: readonly words.Shown[], limit: number): string[][] {
  const { theme, limits } = screen;
  const harmful = scenarios.filter((each) => !words.isHarmless(each));
  const hidden = harmful.slice(limit).reduce((sum, { names, zones = [] }) => sum + names.length + zones.length, 0);
  const rest = [
    ...more(hidden, theme, ''),
    ...scenarios
      .filter(words.isHarmless)
      .flatMap((each) => hanging(`${signOf('ok', theme)} `, words.harmless(each, limits.names), theme)),
  ];
  return [...harmful.slice(0, limit).map((each) => scenario(screen, each)), rest];
}

function scenario({ theme, limits }: Screen, each: Scenario): string[] {
  const shown = each.impacts.slice(0, limits.impacts);
  const column = (of: (impact: Impact) => string): ((impact: Impact) => string) => {
    const width = Math.min(MAX_NAME_COLUMN, Math.max(...shown.map((impact) => textWidth(of(impact)))));
    return (impact) => of(impact) + ' '.repeat(Math.max(0, width - textWidth(of(impact))));
  };
  const [subject, outcome] = [column(words.subjectOf), column(words.outcomeOf)];
  const rows = shown.flatMap((impact) => {
    const tone = words.toneOf(impact);
    const lead = `  ${signOf(tone, theme)} ${subject(impact)}  ${paint(tone, outcome(impact), theme)}  `;
    return hanging(lead, words.reasonOf(impact), theme);
  });
  return [
    ...hanging('', words.title(each, limits.names), theme, theme.style.bold),
    ...rows,
    ...more(each.impacts.length - shown.length, theme, '    '),
  ];
}

function section({ theme, limits }: Screen, heading: string, items: readonly string[][]): string[] {
  if (items.length === 0) return [];
  return [
    theme.style.bold(heading),
    ...items.slice(0, limits.lines).flat(),
    ...more(items.length - limits.lines, theme),
  ];
}

function risks(screen: Screen): string[] {
  const items = screen.report.risks.map((risk) =>
    hanging(`  ${signOf(words.riskTone(risk), screen.theme)} `, words.riskWords(risk), screen.theme),
  );
  return section(screen, 'Risks', items);
}

function unknowns(screen: Screen): string[] {
  const { report, theme } = screen;
  const items = report.unknowns.map((each) =>
    hanging(`  ${signOf('unknown', theme)} `, words.unknownWords(each), theme),
  );
  const hints = words.unknownHints(report).flatMap((hint) => hanging('  ', hint, theme));
  return [...section(screen, 'Unknown', items), ...hints];
}

function notModelled(screen: Screen): string[] {
  const { report, theme } = screen;
  const items = report.notModelled.map((each) => hanging('  - ', words.notModelledWords(each), theme, theme.style.dim));
  return section(screen, 'Not modelled', items);
}
