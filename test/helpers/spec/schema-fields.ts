import { type JsonSchema, schemaAt } from '../../../src/spec/json-schema.ts';

interface SchemaField {
  /** spec.addons[].valuesFiles[], spec.registries.caFiles.* */
  readonly name: string;
  readonly schema: JsonSchema;
}

/** Every field of spec, item of a list and value of a map. */
export function schemaFields(schema = schemaAt(['spec']), name = 'spec'): readonly SchemaField[] {
  if (schema === undefined) return [];
  const { properties = {}, items, additionalProperties: values, anyOf = [] } = schema;
  return [
    { name, schema },
    ...anyOf.flatMap((choice) => schemaFields(choice, name)),
    ...Object.entries(properties).flatMap(([key, child]) => schemaFields(child, `${name}.${key}`)),
    ...(items === undefined ? [] : schemaFields(items, `${name}[]`)),
    ...(typeof values === 'object' ? schemaFields(values, `${name}.*`) : []),
  ];
}
