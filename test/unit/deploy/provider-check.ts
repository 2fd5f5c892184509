// Compares a module with the provider's schema: `tofu validate` without OpenTofu and the provider.
import type { Block, Schema } from '../../aws/schema.ts';
import type { Body, HclFile } from './hcl.ts';

/** Arguments of OpenTofu itself. */
const META = new Set(['count', 'for_each', 'provider', 'depends_on', 'lifecycle']);

/** aws_subnet.private[*].id, data.aws_region.current.region */
const REFERENCE = /\b(data\.)?(aws_\w+)\.(\w+)(?:\[(?:[^[\]]|\[[^\]]*\])*\])?(?:\.(\w+))?/g;

interface Declared {
  /** As references to it begin: data.aws_region.current */
  readonly address: string;
  readonly block: Block | undefined;
  readonly body: Body;
}

function declaredIn(files: readonly HclFile[], schema: Schema): readonly Declared[] {
  const kinds = [
    ['', 'resource', schema.resources],
    ['data.', 'data', schema.data_sources],
  ] as const;
  return files.flatMap(({ document }) =>
    kinds.flatMap(([prefix, kind, blocks]) =>
      Object.entries(document[kind] ?? {})
        .filter(([type]) => type !== 'terraform_data')
        .flatMap(([type, named]) =>
          Object.entries(named).map(([name, [body = {}]]) => ({
            address: `${prefix}${type}.${name}`,
            block: blocks[type],
            body,
          })),
        ),
    ),
  );
}

/** Unknown, read-only and missing arguments. */
export function wrongArguments(files: readonly HclFile[], schema: Schema): readonly string[] {
  return declaredIn(files, schema).flatMap(({ address, block, body }) =>
    block === undefined ? [`${address}: unknown type`] : [...wrongIn(address, block, body)],
  );
}

function* wrongIn(where: string, block: Block, body: Body): Iterable<string> {
  for (const [name, value] of Object.entries(body)) {
    const attribute = block.attributes?.[name];
    const nested = block.block_types?.[name];
    if (nested !== undefined) {
      for (const inner of value as readonly Body[]) yield* wrongIn(`${where}.${name}`, nested.block, inner);
    } else if (attribute === undefined) {
      if (!META.has(name)) yield `${where}.${name}: unknown`;
    } else if (!attribute.required && !attribute.optional) {
      yield `${where}.${name}: read-only`;
    }
  }
  for (const [name, { required }] of Object.entries(block.attributes ?? {})) {
    if (required && !(name in body)) yield `${where}.${name}: missing`;
  }
  for (const [name, { min_items = 0 }] of Object.entries(block.block_types ?? {})) {
    if (min_items > 0 && !(name in body)) yield `${where}.${name}: missing`;
  }
}

/** References to resources that the module does not have, or to attributes that the provider does not have. */
export function wrongReferences(files: readonly HclFile[], schema: Schema): readonly string[] {
  const declared = new Map(declaredIn(files, schema).map(({ address, block }) => [address, block]));
  return files.flatMap(({ name: file, text }) =>
    [...text.replace(/^\s*#.*$/gm, '').matchAll(REFERENCE)].flatMap(([, data = '', type, name, attribute]) => {
      const address = `${data}${type}.${name}`;
      const block = declared.get(address);
      if (block === undefined) return [`${file}: no ${address}`];
      const isKnown = attribute === undefined || attribute in { ...block.attributes, ...block.block_types };
      return isKnown ? [] : [`${file}: no ${address}.${attribute}`];
    }),
  );
}
