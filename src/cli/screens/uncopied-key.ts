import type { UncopiedKey } from '../../backup-archive/keys.ts';
import type { Theme } from '../../core/terminal/theme.ts';

/** The reminder to export the backup key. */
export function uncopiedKeyLines(key: UncopiedKey, { style, glyphs }: Theme): readonly string[] {
  return [
    style.yellow(`${glyphs.warning} a restore after the loss of all machines and this host needs the backup key`),
    `  copy it to another place: ${style.bold(key.export)}`,
    `  if you already have a copy: ${style.bold(key.confirm)}`,
  ];
}
