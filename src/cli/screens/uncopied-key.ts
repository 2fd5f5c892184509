import type { UncopiedKey } from '../../backup-archive/keys.ts';
import type { Theme } from '../../core/terminal/theme.ts';

/** What the owner of a key without a copy has to read, and the commands. */
export function uncopiedKeyLines(key: UncopiedKey, { style, glyphs }: Theme): readonly string[] {
  return [
    style.yellow(`${glyphs.warning} only this host can open the backups: without ${key.path} they are lost`),
    `  copy the key to another place: ${style.bold(key.export)}`,
    `  you have a copy: ${style.bold(key.confirm)}`,
  ];
}
