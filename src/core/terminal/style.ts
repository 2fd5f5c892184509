import { stripVTControlCharacters, styleText } from 'node:util';
import { ownSequences } from './escape.ts';

/** Latin letters, and the punctuation and glyphs of quorate's own output. */
const ONE_COLUMN_EACH = /^[ -~¡-¬®-ſ–—‘’“”•…→≤≥─-▟▼●○✓✗⠀-⣿]*$/;

const STYLES = ['bold', 'dim', 'red', 'green', 'yellow', 'cyan'] as const;

/** Each function returns its text unchanged if colours are off. */
export type Style = Readonly<Record<(typeof STYLES)[number], (text: string) => string>>;

export function makeStyle(isEnabled: boolean): Style {
  const paint = (name: (typeof STYLES)[number]) => (text: string) => {
    if (!isEnabled || text === '') return text;
    const [open, close] = ownSequences(styleText(name, ' ', { validateStream: false })).split(' ');
    return `${open}${text}${close}`;
  };
  return Object.fromEntries(STYLES.map((name) => [name, paint(name)])) as Style;
}

export interface ColourOptions {
  readonly isTTY: boolean;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** false: `--no-color` was given. */
  readonly flag?: boolean;
}

/** `--no-color` wins, then a non-empty NO_COLOR (no-color.org), then FORCE_COLOR, then the terminal. */
export function wantsColour({ isTTY, env, flag }: ColourOptions): boolean {
  if (flag === false || env.NO_COLOR) return false;
  if (env.FORCE_COLOR !== undefined && env.FORCE_COLOR !== '') return env.FORCE_COLOR !== '0';
  return isTTY && env.TERM !== 'dumb';
}

/** Columns on a terminal. Escape codes take none; emoji and wide East Asian characters take two. */
export function textWidth(text: string): number {
  const plain = stripVTControlCharacters(text);
  if (ONE_COLUMN_EACH.test(plain)) return plain.length;
  // Loading the library takes as long as Node.js needs to start.
  return (require('string-width') as typeof import('string-width')).default(text);
}

/** Cuts a text to `width` columns and appends `ellipsis`. Escape codes are removed from a cut text. */
export function truncate(text: string, width: number, ellipsis = '…'): string {
  if (textWidth(text) <= width) return text;
  const room = width - textWidth(ellipsis);
  if (room <= 0) return ellipsis.slice(0, Math.max(0, width));
  let cut = '';
  let used = 0;
  for (const { segment } of new Intl.Segmenter().segment(stripVTControlCharacters(text))) {
    used += textWidth(segment);
    if (used > room) break;
    cut += segment;
  }
  return cut + ellipsis;
}
