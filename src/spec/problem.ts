// Problems of a cluster.yaml, and their report.
import { hidePasswords } from '../core/secrets/redact.ts';
import { count } from '../core/terminal/format.ts';

export type SpecPath = readonly (string | number)[];

/** unsupported: valid, but not in this release. */
type ProblemKind = 'invalid' | 'unsupported' | 'warning';

/** A problem without a place in the file. */
export interface SpecFinding {
  readonly kind: ProblemKind;
  readonly code?: 'SPEC_INVALID' | 'SPEC_UNSUPPORTED';
  readonly path: SpecPath;
  /** The fallback location if `path` is not in the file, as for default values. */
  readonly fallback?: SpecPath;
  /** What the caret points at. Default: the value. */
  readonly at?: 'key' | 'value';
  /** The value can be read, but not as its author meant. Stored files have such values. */
  readonly isMisread?: true;
  readonly message: string;
  readonly fix: string;
}

export interface SpecProblem {
  readonly kind: ProblemKind;
  /** Absent for plain warnings. A warning that other commands make an error has that error's code. */
  readonly code?: 'SPEC_INVALID' | 'SPEC_UNSUPPORTED';
  /** spec.machines[2].address */
  readonly path: string;
  /** Line and column start at 1. */
  readonly line: number;
  readonly column: number;
  /** Underlined characters, at least 1. */
  readonly length: number;
  readonly message: string;
  readonly fix: string;
}

export function invalid(path: SpecPath, message: string, fix: string, place: Partial<SpecFinding> = {}): SpecFinding {
  return { kind: 'invalid', code: 'SPEC_INVALID', path, message, fix, ...place };
}

export function misread(path: SpecPath, message: string, fix: string, place: Partial<SpecFinding> = {}): SpecFinding {
  return invalid(path, message, fix, { ...place, isMisread: true });
}

export function unsupported(
  path: SpecPath,
  message: string,
  fix: string,
  place: Partial<SpecFinding> = {},
): SpecFinding {
  return { kind: 'unsupported', code: 'SPEC_UNSUPPORTED', path, message, fix, ...place };
}

export function warning(path: SpecPath, message: string, fix: string, place: Partial<SpecFinding> = {}): SpecFinding {
  return { kind: 'warning', path, message, fix, ...place };
}

/** spec.machines[2].labels["example.com/disk"] */
export function formatPath(path: SpecPath): string {
  let text = '';
  for (const key of path) {
    if (typeof key === 'number') text += `[${key}]`;
    else if (/^[A-Za-z_$][\w$-]*$/.test(key)) text += text === '' ? key : `.${key}`;
    else text += `[${JSON.stringify(key)}]`;
  }
  return text;
}

interface Field {
  readonly depth: number;
  /** True for the paths below the field. */
  contains(path: SpecPath): boolean;
}

/** A field as the reference names it: `spec.addons[].values`, with `*` for any key. */
export function fieldOf(name: string): Field {
  const steps = name.replaceAll('[]', '.*').split('.');
  const contains = (path: SpecPath) =>
    path.length > steps.length && steps.every((step, index) => step === '*' || step === path[index]);
  return { depth: steps.length, contains };
}

/** Messages do not quote these values. */
export function mayBeSecret([, field, , part]: SpecPath): boolean {
  return (field === 'addons' && part === 'values') || (field === 'hostFiles' && part === 'content');
}

/** Longer lines are cut around the caret. */
const MAX_EXCERPT = 110;

export function formatReport(file: string, text: string, problems: readonly SpecProblem[]): string {
  const warnings = problems.filter(({ kind }) => kind === 'warning').length;
  const more = warnings === 0 ? '' : ` and ${count(warnings, 'warning')}`;
  const head = `${file} has ${count(problems.length - warnings, 'problem')}${more}:`;
  const lines = text.split(/\r?\n/);
  const contentAt = lines.findIndex((line) => /^[^#]*\b(?:hostFiles|values)\b/.test(line));
  const shown = (problem: SpecProblem) =>
    mayShowContent(contentAt, problem) ? [] : excerpt(lines[problem.line - 1] ?? '', problem);
  return [head, ...problems.map((problem) => formatProblem(file, problem, shown(problem)))].join('\n\n');
}

function formatProblem(file: string, problem: SpecProblem, shown: readonly string[]): string {
  const { line, column, message, fix, kind } = problem;
  const label = kind === 'invalid' ? '' : kind === 'unsupported' ? 'unsupported: ' : 'warning: ';
  return [`${file}:${line}:${column}: ${label}${message}`, ...shown, `  fix: ${fix}`].join('\n');
}

/** Host files and values can be secret. A syntax error has no path, so any later line may be such content. */
function mayShowContent(contentAt: number, { path, line }: SpecProblem): boolean {
  const isAfter = contentAt >= 0 && line > contentAt;
  return /^spec\.(?:hostFiles|addons\[\d+\]\.values\b)/.test(path) || (path === '' && isAfter);
}

function excerpt(text: string, { line, column, length }: SpecProblem): readonly string[] {
  const source = visible(text);
  if (source.trim() === '') return [];
  const start = Math.max(0, Math.min(column - 1 - 30, source.length - MAX_EXCERPT));
  const isCut = source.length > MAX_EXCERPT;
  const from = isCut ? start : 0;
  const shown = isCut ? source.slice(from, from + MAX_EXCERPT) : source;
  const caretAt = column - 1 - from;
  const width = Math.max(1, Math.min(length, shown.length - caretAt));
  const number = String(line).padStart(4);
  return [
    `${number} | ${shown.trimEnd()}`,
    `${' '.repeat(number.length)} | ${' '.repeat(caretAt)}^${'~'.repeat(width - 1)}`,
  ];
}

/** Tabs and control characters would shift the caret, or change the terminal. */
function visible(text: string): string {
  return hidePasswords(text)
    .replace(/[\p{Cc}\p{Bidi_Control}]/gu, ' ')
    .replace(/^\uFEFF/, ' ');
}
