// Colours, glyphs and width of human-readable output, chosen once for each stream.
import { type ColourOptions, makeStyle, type Style, wantsColour } from './style.ts';

/** ASCII if the locale is not UTF-8. */
interface Glyphs {
  readonly ok: string;
  readonly failed: string;
  readonly warning: string;
  readonly skipped: string;
  readonly unknown: string;
  readonly atMost: string;
  readonly atLeast: string;
  /** For timelines: a moment, a duration, an uncertain duration, and the axis. */
  readonly moment: string;
  readonly span: string;
  readonly maybe: string;
  readonly rule: string;
  readonly bullet: string;
  readonly ellipsis: string;
  readonly spinner: readonly string[];
}

const UNICODE: Glyphs = {
  ok: '✓',
  failed: '✗',
  warning: '!',
  skipped: '-',
  unknown: '?',
  atMost: '≤',
  atLeast: '≥',
  moment: '▼',
  span: '█',
  maybe: '░',
  rule: '─',
  bullet: '·',
  ellipsis: '…',
  spinner: ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏'],
};

const ASCII: Glyphs = {
  ok: '+',
  failed: 'x',
  warning: '!',
  skipped: '-',
  unknown: '?',
  atMost: '<=',
  atLeast: '>=',
  moment: 'v',
  span: '#',
  maybe: '.',
  rule: '-',
  bullet: '|',
  ellipsis: '...',
  spinner: ['|', '/', '-', '\\'],
};

export interface Theme {
  readonly style: Style;
  readonly glyphs: Glyphs;
  /** Columns of the terminal. Infinity for files and pipes, where nothing is cut. */
  readonly width: number;
  /** How long the user has waited for the command. Only for its result. */
  readonly waitedMs?: number;
}

/** LC_ALL wins over LC_CTYPE, and that over LANG (POSIX). */
export function isUnicodeLocale(env: Readonly<Record<string, string | undefined>>): boolean {
  const locale = env.LC_ALL || env.LC_CTYPE || env.LANG || '';
  return /utf-?8/i.test(locale);
}

export function makeTheme(question: ColourOptions & { readonly columns?: number | undefined }): Theme {
  return {
    style: makeStyle(wantsColour(question)),
    glyphs: isUnicodeLocale(question.env) ? UNICODE : ASCII,
    width: question.isTTY ? (question.columns ?? 80) : Number.POSITIVE_INFINITY,
  };
}

/** For files and tests: no colours, no width limit. */
export const PLAIN_THEME: Theme = { style: makeStyle(false), glyphs: UNICODE, width: Number.POSITIVE_INFINITY };

export const ASCII_THEME: Theme = { ...PLAIN_THEME, glyphs: ASCII };
