// The operator's alertmanager.yml on this host.

import { createHash } from 'node:crypto';
import { visit } from 'yaml';
import { messageOf } from '../../core/errors.ts';
import { FILE_LIMITS } from '../../core/files/limits.ts';
import { expandHome } from '../../core/files/paths.ts';
import { decodeText, readUserFile, withUnixLines } from '../../core/files/user-file.ts';
import { readYamlDocument } from '../../core/formats/read-yaml.ts';
import { invisibleCharacterIn } from '../../core/text.ts';

/** The file as it is passed on to Alertmanager. */
export interface AlertmanagerFile {
  readonly text: string;
  /** Hex SHA-256 of the text as it is stored. */
  readonly sha256: string;
  /** Why Alertmanager cannot read it. */
  readonly problem?: string;
}

/** Throws what readUserFile throws. */
export async function readAlertmanagerFile(path: string): Promise<AlertmanagerFile> {
  const bytes = await readUserFile(expandHome(path));
  let stored = bytes.toString();
  let problem: string | undefined;
  try {
    stored = decodeText(bytes, expandHome(path));
    problem = problemOf(withUnixLines(stored));
  } catch (error) {
    problem = messageOf(error);
  }
  return { text: withUnixLines(stored), sha256: createHash('sha256').update(stored).digest('hex'), problem };
}

function problemOf(text: string): string | undefined {
  const { contents } = readYamlDocument(text, FILE_LIMITS.small);
  if (contents === null) return 'it is empty';
  let problem: string | undefined;
  // Indentation from a web page is valid YAML, and becomes part of the key.
  visit(contents, {
    Scalar: (_key, { source = '', type, range }) => {
      const found = type === 'PLAIN' && invisibleCharacterIn(source.slice(0, 1) + source.slice(-1));
      if (found) problem ??= `line ${text.slice(0, range?.[0]).split('\n').length} has ${found}: delete it`;
    },
  });
  return problem;
}
