import type { Theme } from '../../core/terminal/theme.ts';

/** The last lines of a command. Its warnings may have scrolled away, and a success alone would not be true. */
export function leftUndoneLines(texts: readonly string[], { style, glyphs }: Theme): readonly string[] {
  return texts.map((text) => style.yellow(`${glyphs.warning} incomplete: ${text}`));
}
