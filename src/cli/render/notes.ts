import type { Note } from '../../cluster/policies/notes.ts';
import type { Theme } from '../../core/terminal/theme.ts';

export function noteLines(notes: readonly Note[], { style, glyphs }: Theme): readonly string[] {
  return notes.flatMap(({ text, fix, more }) => [
    style.yellow(`${glyphs.warning} ${text}`),
    ...(fix === undefined ? [] : [`    fix: ${style.cyan(fix)}`]),
    style.dim(`    more: ${more}`),
  ]);
}
