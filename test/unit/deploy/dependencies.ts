// What a resource depends on, through references, locals and `depends_on`. Terraform deletes those after it.
import type { HclFile } from './hcl.ts';

/** local.machines, aws_vpc.this */
const REFERENCE = /(?<![\w.])\w+\.\w+/g;

export function resourcesOf(files: readonly HclFile[]): ReadonlyMap<string, unknown> {
  const types = files.flatMap(({ document }) => Object.entries(document.resource ?? {}));
  return new Map(
    types.flatMap(([type, named]) => Object.entries(named).map(([name, body]) => [`${type}.${name}`, body] as const)),
  );
}

/** Includes `address` itself. */
export function dependenciesOf(files: readonly HclFile[], address: string): ReadonlySet<string> {
  const locals = files.flatMap(({ document }) => (document.locals ?? []).flatMap(Object.entries));
  const bodies = new Map([...resourcesOf(files), ...locals.map(([name, value]) => [`local.${name}`, value] as const)]);
  const found = new Set([address]);
  for (const name of found) {
    const references = JSON.stringify(bodies.get(name)).replaceAll('\\n', ' ').match(REFERENCE) ?? [];
    for (const reference of references) if (bodies.has(reference)) found.add(reference);
  }
  return found;
}
