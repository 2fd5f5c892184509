// The AWS provider's schema, in the form of `tofu providers schema -json` (schema.json).
// `make check` compares the module with it. To write it again: npx vitest run --project aws test/aws/module.test.ts -u

export interface Attribute {
  /** string, ["list", "string"], ["object", {…}] */
  readonly type: unknown;
  readonly required?: boolean;
  readonly optional?: boolean;
  readonly computed?: boolean;
}

export interface Block {
  readonly attributes?: Readonly<Record<string, Attribute>>;
  readonly block_types?: Readonly<Record<string, NestedBlock>>;
}

interface NestedBlock {
  readonly nesting_mode: string;
  readonly min_items?: number;
  readonly max_items?: number;
  readonly block: Block;
}

export interface Schema {
  readonly resources: Readonly<Record<string, Block>>;
  readonly data_sources: Readonly<Record<string, Block>>;
}

interface Provider {
  readonly resource_schemas: Readonly<Record<string, { readonly block: Block }>>;
  readonly data_source_schemas: Readonly<Record<string, { readonly block: Block }>>;
}

/** The text of schema.json: of the printed schema, the types that `module`, the text of its files, uses. */
export function schemaFile(printed: string, module: string): string {
  const { provider_schemas: providers } = JSON.parse(printed) as { provider_schemas: Record<string, Provider> };
  const provider = Object.entries(providers).find(([address]) => address.endsWith('hashicorp/aws'))?.[1];
  if (provider === undefined) throw new Error('this schema has no provider hashicorp/aws');
  const used = (keyword: string, schemas: Provider['resource_schemas']) => {
    const types = [...module.matchAll(new RegExp(`^${keyword} "(aws_\\w+)"`, 'gm'))].map(([, type = '']) => type);
    return Object.fromEntries(types.sort().map((type) => [type, withoutTexts(schemas[type]?.block, type)]));
  };
  const schema: Schema = {
    resources: used('resource', provider.resource_schemas),
    data_sources: used('data', provider.data_source_schemas),
  };
  // An attribute on each line.
  const inline = (_: string, attribute: string) => `{ ${attribute.replace(/\s+/g, ' ')} }`;
  return `${JSON.stringify(schema, null, 2).replace(/\{\s+("type": "\w+"[^{}]*?)\s+\}/g, inline)}\n`;
}

function withoutTexts(block: Block | undefined, type: string): Block {
  if (block === undefined) throw new Error(`the provider has no ${type}`);
  const attributes = Object.entries(block.attributes ?? {}).map(([name, { type, required, optional, computed }]) => [
    name,
    { type, required, optional, computed },
  ]);
  const blocks = Object.entries(block.block_types ?? {}).map(
    ([name, { nesting_mode, min_items, max_items, block }]) => [
      name,
      { nesting_mode, min_items, max_items, block: withoutTexts(block, `${type}.${name}`) },
    ],
  );
  return { attributes: Object.fromEntries(attributes), block_types: Object.fromEntries(blocks) };
}
