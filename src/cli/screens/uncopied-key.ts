import type { UncopiedKey } from '../../backup-archive/keys.ts';
import type { Theme } from '../../core/terminal/theme.ts';

/** The warning for a backup key without a copy, and the commands that resolve it. */
export function uncopiedKeyLines(key: UncopiedKey, { style, glyphs }: Theme): readonly string[] {
  return [
    style.yellow(`${glyphs.warning} only this host can decrypt the backups: without ${key.path} they are lost`),
    `  copy the key to another place: ${style.bold(key.export)}`,
    `  if you already have a copy: ${style.bold(key.confirm)}`,
  ];
}
