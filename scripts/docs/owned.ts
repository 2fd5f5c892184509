// The flags and fields that cluster.yaml cannot change, for the reference page.
import { OWNED_FIELDS, OWNED_FLAGS, type OwnedNames } from '../../src/spec/checks/components/owned.ts';
import { code, table } from './markdown.ts';

/** One row for all names with the same reason. */
function rowsOf(title: string, names: OwnedNames, prefix = ''): readonly (readonly string[])[] {
  const reasons = new Map<string, string[]>();
  for (const [name, { why }] of Object.entries(names)) {
    reasons.set(why, [...(reasons.get(why) ?? []), code(`${prefix}${name}`)]);
  }
  return [...reasons].map(([why, all]) => [title, all.join(', '), why]);
}

/** Components with the same names and reason share a row. */
function merged(rows: readonly (readonly string[])[]): readonly (readonly string[])[] {
  const found = new Map<string, readonly string[]>();
  for (const [title = '', ...rest] of rows) {
    const [others] = found.get(rest.join()) ?? [];
    found.set(rest.join(), [others === undefined ? title : `${others}, ${title}`, ...rest]);
  }
  return [...found.values()];
}

export function ownedTable(): string {
  const rows = [
    ...Object.entries(OWNED_FLAGS).flatMap(([component, names]) => rowsOf(component, names, '--')),
    ...Object.entries(OWNED_FIELDS).flatMap(([type, names]) => rowsOf(type, names)),
  ];
  return table(['component or type', 'flags and fields', 'reason'], merged(rows));
}
