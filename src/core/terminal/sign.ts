import type { CheckState } from '../check.ts';
import type { Theme } from './theme.ts';

export function signOf(state: CheckState, { style, glyphs }: Theme): string {
  return {
    ok: style.green(glyphs.ok),
    warning: style.yellow(glyphs.warning),
    failed: style.red(glyphs.failed),
    unknown: style.yellow(glyphs.unknown),
    'not-applicable': style.dim(glyphs.skipped),
  }[state];
}
