import type { Note } from '../../cluster/findings/views.ts';
import type { Theme } from '../../core/terminal/theme.ts';

export function noteLines(notes: readonly Note[], { style, glyphs }: Theme): readonly string[] {
  return notes.flatMap(({ text, fix, fixKind, more }) => [
    style.yellow(`${glyphs.warning} ${text}`),
    ...(fix === undefined ? [] : [`    ${fixKind === 'inspect' ? 'inspect' : 'fix'}: ${style.cyan(fix)}`]),
    style.dim(`    more: ${more}`),
  ]);
}
