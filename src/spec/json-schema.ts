// The JSON Schema of cluster.yaml, generated from schema.ts.
import * as z from 'zod';
import type { SpecPath } from './problem.ts';
import { adoptedSchema, clusterSchema } from './schema.ts';
import { withUpstream } from './upstream/json-schema.ts';

export interface JsonSchema {
  readonly type?: string;
  readonly description?: string;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly patternProperties?: Readonly<Record<string, JsonSchema>>;
  readonly required?: readonly string[];
  readonly items?: JsonSchema;
  readonly additionalProperties?: JsonSchema | boolean;
  readonly enum?: readonly string[];
  readonly const?: string;
  readonly pattern?: string;
  readonly minLength?: number;
  readonly minimum?: number;
  readonly exclusiveMinimum?: number;
  readonly maximum?: number;
  readonly anyOf?: readonly JsonSchema[];
  readonly default?: unknown;
  readonly examples?: readonly unknown[];
}

let cached: JsonSchema | undefined;

/** Draft 7, which most editors support. */
export function clusterJsonSchema(): JsonSchema {
  cached ??= {
    ...(z.toJSONSchema(clusterSchema, { io: 'input', target: 'draft-7' }) as JsonSchema),
    // Ignored when the file is read (yaml/document.ts).
    patternProperties: { '^x-': {} },
    title: 'quorate cluster.yaml',
    description: 'A highly available Kubernetes cluster, as quorate builds it.',
  } as JsonSchema;
  return cached;
}

/** The content of schema/cluster.schema.json. */
export function renderJsonSchema(): string {
  return `${JSON.stringify(withUpstream(withAdopted(clusterJsonSchema())), null, 2)}\n`;
}

/** Editors must accept both kinds of file. The patterns that differ are left to `quorate validate`. */
function withAdopted(built: JsonSchema): JsonSchema {
  const loosened = (own: JsonSchema, other: JsonSchema | undefined): JsonSchema => ({
    ...own,
    ...(own.pattern && { pattern: other?.pattern }),
    ...(own.required && { required: other?.required }),
    ...(own.items && { items: loosened(own.items, other?.items) }),
    ...(own.properties && {
      properties: Object.fromEntries(
        Object.entries(own.properties).map(([key, child]) => [key, loosened(child, other?.properties?.[key])]),
      ),
    }),
  });
  return loosened(built, z.toJSONSchema(adoptedSchema, { io: 'input', target: 'draft-7' }) as JsonSchema);
}

export function schemaAt(path: SpecPath): JsonSchema | undefined {
  let schema: JsonSchema | undefined = clusterJsonSchema();
  for (const key of path) schema = childOf(schema, key);
  return schema;
}

/** Where below spec a field of this name is: `spec.networking.podSubnet`, `spec.machines[].zone`. */
export function findFieldPaths(name: string, schema = schemaAt(['spec']), place = 'spec'): readonly string[] {
  if (schema?.items !== undefined) return findFieldPaths(name, schema.items, `${place}[]`);
  const fields = Object.entries(schema?.properties ?? {});
  return [
    ...fields.flatMap(([key]) => (key === name ? [`${place}.${key}`] : [])),
    ...fields.flatMap(([key, child]) => findFieldPaths(name, child, `${place}.${key}`)),
  ];
}

function childOf(schema: JsonSchema | undefined, key: string | number): JsonSchema | undefined {
  if (schema === undefined) return undefined;
  if (typeof key === 'number') return schema.items;
  // Only own keys: a label can be called "constructor".
  if (schema.properties !== undefined && Object.hasOwn(schema.properties, key)) return schema.properties[key];
  return typeof schema.additionalProperties === 'object' ? schema.additionalProperties : undefined;
}
