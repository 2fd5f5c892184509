import type { TerraformChange } from '../../../cloud/machine-changes.ts';
import type { Theme } from '../../../core/terminal/theme.ts';

export interface TerraformReport {
  readonly cluster: string;
  readonly file: string;
  /** false: nothing to write, or --dry-run. */
  readonly written: boolean;
  readonly changes: readonly TerraformChange[];
  readonly notes: readonly string[];
  /** Of a plan: it destroys no machine that is in the cluster. */
  readonly mayApply?: boolean;
  /** The next command. */
  readonly next?: string;
}

export function renderImport({ file, written, changes, notes, mayApply, next }: TerraformReport, theme: Theme): string {
  const { style, glyphs } = theme;
  const done = written ? `${style.green(glyphs.ok)} wrote ${file}` : style.cyan(`For ${file}`);
  const nothing = mayApply ? 'the plan may be applied' : `${file} has the machines of Terraform`;
  return [
    ...(changes.length === 0 ? [`${style.green(glyphs.ok)} ${nothing}`] : [done]),
    ...changes.map((change) => changeLine(change, theme)),
    ...notes.map((note) => `  ${note}`),
    ...(next === undefined ? [] : [`next: ${style.bold(next)}`]),
  ].join('\n');
}

function changeLine({ change, machine = '', fields }: TerraformChange, { style }: Theme): string {
  const values = fields.map(({ field, from, to }) => {
    const text = `${field}: ${String(to)}`;
    return change !== 'update' || from === undefined ? text : `${text} (was ${String(from)})`;
  });
  const mark = { add: style.green('+'), update: style.yellow('~'), remove: style.red('-') }[change];
  return `  ${mark} ${machine === '' ? '' : `${machine}  `}${values.join(', ')}`;
}
