// The table of a part in the page of measurements. All its columns come from the same hardware.
import { type Cells, RIVAL, ROUNDS_FOR_RATIO, renderCells } from './report.ts';

export interface MeasuredColumn {
  /** Rounds, versions and hardware, as sentences. The hardware comes last. */
  readonly method: string;
  readonly cells: Cells;
}

const ROUNDS = /(\d+) rounds?/;

/** By title. */
export type Table = Readonly<Record<string, MeasuredColumn>>;

/** The reverse of renderTable. */
export function parseTable(text: string): Table {
  const lines = text.split('\n');
  const fieldsOf = (line: string) =>
    line
      .split('|')
      .slice(1, -1)
      .map((field) => field.trim());
  const [header = [], , ...rows] = lines.filter((line) => line.startsWith('|')).map(fieldsOf);
  const items = [...text.matchAll(/^- (.+?): (.+)$/gm)];
  const common = /^`.+?`, (.+)$/m.exec(text)?.[1];
  const columns = header.flatMap((title, index): [string, MeasuredColumn][] => {
    if (index === 0 || title === 'ratio') return [];
    const method = items.find(([, titles]) => titles?.split(', ').includes(title))?.[2] ?? common;
    if (method === undefined) throw new RangeError(`the column "${title}" has no line with its method`);
    const cells = rows.map((row) => [row[0], row[index]]).filter(([, cell]) => cell);
    return [[title, { method, cells: Object.fromEntries(cells) }]];
  });
  return Object.fromEntries(columns);
}

function hardwareOf({ method }: MeasuredColumn): string | undefined {
  return method.split('. ').at(-1);
}

/** The fresh columns, and those former columns that were measured on the same hardware. */
function merge(fresh: Table, former: Table): Table {
  const isSameHardware = (column: MeasuredColumn) =>
    Object.values(fresh).every((measured) => hardwareOf(measured) === hardwareOf(column));
  const kept = Object.entries(former).filter(([, column]) => isSameHardware(column));
  return { ...Object.fromEntries(kept), ...fresh };
}

/** `titles`: the part's columns, in order. Rows have the order of the columns that were just measured. */
export function renderTable(command: string, titles: readonly string[], fresh: Table, former: Table = {}): string {
  const table = merge(fresh, former);
  const columns = titles.flatMap((title) => {
    const column = table[title];
    return column ? { title, ...column } : [];
  });
  const methods = [...new Set(columns.map(({ method }) => method))];
  const titlesOf = (method: string) => columns.flatMap((one) => (one.method === method ? one.title : [])).join(', ');
  const caption =
    methods.length === 1
      ? `\`${command}\`, ${methods[0]}`
      : `\`${command}\`\n\n${methods.map((method) => `- ${titlesOf(method)}: ${method}`).join('\n')}`;
  const compared = columns.filter(({ title }) => [RIVAL, 'peer', 'quorate'].includes(title));
  const isComparable =
    new Set(compared.map(({ method }) => method.replace(ROUNDS, ''))).size === 1 &&
    compared.every(({ method }) => Number(ROUNDS.exec(method)?.[1]) >= ROUNDS_FOR_RATIO);
  const rows = [...Object.values(fresh), ...columns].flatMap(({ cells }) => Object.keys(cells));
  const cells = Object.fromEntries(columns.map(({ title, cells }) => [title, cells]));
  return `${caption}\n\n${renderCells(cells, rows, isComparable)}`;
}
