// The operator's alertmanager.yml on this host.
import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { messageOf } from '../../core/errors.ts';
import { expandHome } from '../../core/files/paths.ts';
import { decodeText, requireValidText } from '../../core/files/user-text.ts';
import { findInvisiblePadding, withoutComments, yamlProblem } from '../../core/formats/yaml-characters.ts';

/** The file as it is passed on to Alertmanager. */
export interface AlertmanagerFile {
  readonly text: string;
  /** Hex SHA-256 of the text as it is stored. */
  readonly sha256: string;
  /** Why Alertmanager cannot read it. */
  readonly problem?: string;
}

/** Reads UTF-8 and UTF-16. Throws what readFile throws. */
export async function readAlertmanagerFile(path: string): Promise<AlertmanagerFile> {
  const { text } = decodeText(await readFile(expandHome(path)));
  const sha256 = createHash('sha256').update(text).digest('hex');
  try {
    const readable = requireValidText(text, withoutComments);
    const isEmpty = withoutComments(readable).trim() === '';
    const problem = isEmpty ? 'it is empty' : (yamlProblem(readable) ?? findInvisiblePadding(readable));
    return { text: readable, sha256, problem };
  } catch (error) {
    return { text, sha256, problem: messageOf(error) };
  }
}
