// Reads a copy of cluster.yaml that any version of quorate has stored, on a control plane or in a backup.
import { formerValuesOf, pathOfField } from './omitted-fields.ts';
import { parseYamlData, withValues } from './yaml/edit.ts';

/** Writes out the values that the copy meant when it was stored, so that no later default changes its meaning. */
export function migrateStoredFile(text: string): string {
  const former = Object.entries(formerValuesOf(parseYamlData(text)));
  return withValues(
    text,
    former.map(([field, value]) => ({ path: pathOfField(field), value })),
  );
}
