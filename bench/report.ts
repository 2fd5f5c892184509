// The results as Markdown, for the terminal and for the page of measurements.
import { readFileSync, writeFileSync } from 'node:fs';
import { median, worst } from './statistics.ts';

export const PAGE = 'docs/reference/measurements.md';

/** One round of one column, by row. Rows that end in `, s` are times. Less is always better. */
export type Figures = Readonly<Record<string, number>>;

/** The rounds of each column. */
export type Columns = Readonly<Record<string, readonly Figures[]>>;

export function say(text: string): void {
  process.stderr.write(`${new Date().toTimeString().slice(0, 8)} ${text}\n`);
}

/** Medians, with the worst round in brackets. Times of quorate and what it is compared with get their ratio. */
export function renderColumns(columns: Columns): string {
  const names = Object.keys(columns);
  const rows = [...new Set(Object.values(columns).flat().flatMap(Object.keys))];
  const values = (name: string, row: string) => (columns[name] ?? []).flatMap((figures) => figures[row] ?? []);
  const other = 'peer' in columns ? 'peer' : 'kubeadm';
  const isCompared = other in columns && 'quorate' in columns;
  const ratio = (row: string) => {
    const times = median(values(other, row)) / median(values('quorate', row));
    return isTime(row) && Number.isFinite(times) ? `${times.toFixed(1)}×` : '';
  };
  return table(
    ['', ...names, ...(isCompared ? ['ratio'] : [])],
    rows.map((row) => [row, ...names.map((name) => cell(row, values(name, row))), ...(isCompared ? [ratio(row)] : [])]),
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

/** Replaces the text between `<!-- PART:begin -->` and `<!-- PART:end -->`. Throws RangeError without them. */
export function replaceGenerated(document: string, generated: string, part: string): string {
  const [first, last] = [`<!-- ${part}:begin -->`, `<!-- ${part}:end -->`];
  const begin = document.indexOf(first);
  const end = document.indexOf(last);
  if (begin < 0 || end < begin) throw new RangeError(`${PAGE} needs the lines ${first} and ${last}`);
  return `${document.slice(0, begin + first.length)}\n\n${generated}\n\n${document.slice(end)}`;
}

export function publish(part: string, text: string, write: boolean): void {
  process.stdout.write(`\n${text}\n\n`);
  if (write) writeFileSync(PAGE, replaceGenerated(readFileSync(PAGE, 'utf8'), text, part));
}
