// The results as Markdown, for the terminal and for the page of measurements.
import { readFileSync, writeFileSync } from 'node:fs';
import { median, worst } from './statistics.ts';

export const PAGE = 'docs/reference/measurements.md';

/** One round of one column, by row. Rows that end in `, s` are times. Less is always better. */
export type Figures = Readonly<Record<string, number>>;

/** The rounds of each column. */
export type Columns = Readonly<Record<string, readonly Figures[]>>;

/** One column as text, by row. */
export type Cells = Readonly<Record<string, string>>;

/** The column that quorate is compared with. */
export const RIVAL = 'tuned kubeadm';

/** One round has reversed a result. */
export const ROUNDS_FOR_RATIO = 3;

export function say(text: string): void {
  process.stderr.write(`${new Date().toTimeString().slice(0, 8)} ${text}\n`);
}

export function renderColumns(columns: Columns): string {
  const cells = Object.entries(columns).map(([title, rounds]) => [title, cellsOf(rounds)]);
  return renderCells(Object.fromEntries(cells), Object.values(columns).flat().flatMap(Object.keys), true);
}

/** Medians, with the worst round in brackets. */
export function cellsOf(rounds: readonly Figures[]): Cells {
  const values = (row: string) => rounds.flatMap((figures) => figures[row] ?? []);
  return Object.fromEntries(rounds.flatMap(Object.keys).map((row) => [row, cell(row, values(row))]));
}

/** If they are comparable, times of quorate and of its rival or peer get their ratio. */
export function renderCells(
  columns: Readonly<Record<string, Cells>>,
  rows: readonly string[],
  isComparable: boolean,
): string {
  const [other, own] = [columns.peer ?? columns[RIVAL], columns.quorate];
  const hasRatio = isComparable && other !== undefined && own !== undefined;
  const ratio = (row: string) => {
    const times = Number.parseFloat(other?.[row] ?? '') / Number.parseFloat(own?.[row] ?? '');
    return isTime(row) && Number.isFinite(times) ? `${times.toFixed(1)}×` : '';
  };
  const figures = (row: string) => Object.values(columns).map((cells) => cells[row] ?? '');
  return table(
    ['', ...Object.keys(columns), ...(hasRatio ? ['ratio'] : [])],
    [...new Set(rows)].map((row) => [row, ...figures(row), ...(hasRatio ? [ratio(row)] : [])]),
  );
}

const isTime = (row: string): boolean => row.endsWith(', s');

function cell(row: string, values: readonly number[]): string {
  const shown = (value: number) => value.toFixed(!isTime(row) || value >= 100 ? 0 : value < 2 ? 2 : 1);
  if (values.length <= 1) return values.map(shown).join('');
  return `${shown(median(values))} (${shown(worst(values))})`;
}

/** A Markdown table; all columns but the first one are figures. */
export function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`;
  const rule = header.map((_, i) => (i === 0 ? '---' : '---:'));
  return [line(header), line(rule), ...rows.map(line)].join('\n');
}

/** Cuts a document around the text between `<!-- PART:begin -->` and `<!-- PART:end -->`. Throws RangeError. */
export function aroundGenerated(document: string, part: string): readonly [string, string, string] {
  const [first, last] = [`<!-- ${part}:begin -->`, `<!-- ${part}:end -->`];
  const begin = document.indexOf(first);
  const end = document.indexOf(last);
  if (begin < 0 || end < begin) throw new RangeError(`${PAGE} needs the lines ${first} and ${last}`);
  return [document.slice(0, begin + first.length), document.slice(begin + first.length, end), document.slice(end)];
}

export function replaceGenerated(document: string, generated: string, part: string): string {
  const [before, , after] = aroundGenerated(document, part);
  return `${before}\n\n${generated}\n\n${after}`;
}

export function publish(part: string, text: string, write: boolean): void {
  process.stdout.write(`\n${text}\n\n`);
  if (write) writeFileSync(PAGE, replaceGenerated(readFileSync(PAGE, 'utf8'), text, part));
}
