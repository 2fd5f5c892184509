// The lists of what has been released. A line has a subject, a tab, and the subject's items.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** One thing that users can rely on: `quorate up` has `--yes`. */
export type Entry = readonly [subject: string, item: string];

export function listPath(root: string, name: string): string {
  return join(root, 'test/unit/repo/released', `${name}.tsv`);
}

export function readList(root: string, name: string): readonly Entry[] {
  const lines = readFileSync(listPath(root, name), 'utf8').split('\n').filter(Boolean);
  return lines.flatMap((line) => {
    const [subject = '', items = ''] = line.split('\t');
    return items.split(' ').map((item): Entry => [subject, item]);
  });
}

export function formatList(entries: readonly Entry[]): string {
  const items = new Map<string, Set<string>>();
  for (const [subject, item] of entries) items.set(subject, (items.get(subject) ?? new Set<string>()).add(item));
  const lines = [...items].map(([subject, own]) => `${subject}\t${[...own].sort().join(' ')}\n`);
  return lines.sort().join('');
}

/** Released entries that `current` lacks, each as one text. */
export function missingFrom(current: readonly Entry[], released: readonly Entry[]): readonly string[] {
  const present = new Set(current.map((entry) => entry.join(' ')));
  return released.map((entry) => entry.join(' ')).filter((entry) => !present.has(entry));
}
