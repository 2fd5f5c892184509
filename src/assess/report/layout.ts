// Lines of a terminal that wrap and align.
import { signOf } from '../../core/terminal/sign.ts';
import { textWidth } from '../../core/terminal/style.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import type { Row } from './application-words.ts';
import type * as words from './words.ts';

/** A longer name pushes only its own row to the right. */
const MAX_NAME_COLUMN = 40;
const MIN_TEXT_COLUMN = 30;

export function paint(tone: words.Tone, text: string, { style }: Theme): string {
  return { failed: style.red, warning: style.yellow, unknown: style.yellow, ok: style.green }[tone](text);
}

/** Wraps `text` between words and indents it to the end of `lead`; in a narrow terminal it starts below `lead`. */
export function hanging(lead: string, text: string, theme: Theme, style = (line: string): string => line): string[] {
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

export function signed(tone: words.Tone, text: string, theme: Theme): string[] {
  return hanging(`  ${signOf(tone, theme)} `, text, theme);
}

export function table(rows: readonly Row[], theme: Theme): string[] {
  const column = (of: (row: Row) => string): ((row: Row) => string) => {
    const width = Math.min(
      MAX_NAME_COLUMN,
      rows.reduce((most, row) => Math.max(most, textWidth(of(row))), 0),
    );
    return (row) => of(row) + ' '.repeat(Math.max(0, width - textWidth(of(row))));
  };
  const [name, outcome] = [column((row) => row.name), column((row) => row.outcome)];
  return rows.flatMap((row) => {
    const lead = `  ${signOf(row.tone, theme)} ${name(row)}  ${paint(row.tone, outcome(row), theme)}  `;
    return hanging(lead, row.reason, theme).map((line) => line.trimEnd());
  });
}
