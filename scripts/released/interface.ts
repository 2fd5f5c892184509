// What scripts and files of users can rely on in this checkout. An addition only ever adds entries.
import { PassThrough } from 'node:stream';
import type { Argument, Command, Option } from 'commander';
import type { CommandNode } from '../../src/cli/command.ts';
import { COMMANDS } from '../../src/cli/commands/index.ts';
import { buildProgram } from '../../src/cli/program.ts';
import { ERRORS, FAMILIES } from '../../src/core/error-codes.ts';
import { clusterJsonSchema } from '../../src/spec/json-schema.ts';
import { jsonFields } from './json-fields.ts';
import type { Entry } from './list.ts';

/** By the name of their list. `root` is the top of the checkout. */
export const INTERFACES: Readonly<Record<string, (root: string) => Promise<readonly Entry[]>>> = {
  commands: commandLine,
  errors: async () =>
    Object.entries(ERRORS).flatMap(([code, { family }]): Entry[] => [
      [code, `family:${family}`],
      [code, `exit:${FAMILIES[family]}`],
    ]),
  'cluster-yaml': async () => schemaFields('Cluster', clusterJsonSchema() as Schema),
  json: async (root) => jsonFields(root),
};

async function commandLine(): Promise<readonly Entry[]> {
  const stream = { write: () => true };
  const io = { stdin: new PassThrough(), stdout: stream, stderr: stream, env: {} };
  const program = await buildProgram({ io, exitCode: 0 }, 'all');
  return [...syntaxOf('quorate', program), ...(await behaviourOf('quorate', Object.values(COMMANDS).flat()))];
}

function syntaxOf(path: string, command: Command): readonly Entry[] {
  const items = [
    'command',
    ...command.aliases().map((alias) => `alias:${alias}`),
    ...command.registeredArguments.flatMap(argumentItems),
    ...command.options.flatMap(optionItems),
  ];
  return [
    ...items.map((item): Entry => [path, item]),
    ...command.commands.flatMap((child) => syntaxOf(`${path} ${child.name()}`, child)),
  ];
}

function argumentItems({ required, variadic, argChoices = [] }: Argument, index: number): readonly string[] {
  const forms = ['', ...(required ? [] : [':optional']), ...(variadic ? [':many'] : [])];
  return [...forms, ...argChoices.map((choice) => `=${choice}`)].map((form) => `argument${index + 1}${form}`);
}

/** `--yes` takes no value, `--file=` takes one. */
function optionItems({ long, short, required, optional, variadic, argChoices = [] }: Option): readonly string[] {
  const name = long ?? short;
  const forms = [...(required ? [] : ['']), ...(required || optional ? ['='] : []), ...(variadic ? [':many'] : [])];
  const items = [...forms, ...argChoices.map((choice) => `=${choice}`)].map((form) => `${name}${form}`);
  return short === undefined ? items : [...items, `${short}:${name}`];
}

/** The kind of each command's JSON document, and the commands that run when only their group is named. */
async function behaviourOf(parent: string, nodes: readonly CommandNode[]): Promise<readonly Entry[]> {
  const entries: Entry[] = [];
  for (const node of nodes) {
    const path = `${parent} ${node.name}`;
    if ('load' in node) entries.push([path, `kind:${(await node.load()).command.kind}`]);
    if ('load' in node && node.isDefault) entries.push([path, 'default']);
    entries.push(...(await behaviourOf(path, node.commands ?? [])));
  }
  return entries;
}

interface Schema {
  readonly type?: string | readonly string[];
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | boolean;
  readonly required?: readonly string[];
  readonly items?: Schema;
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
}

/** Each field with its types and allowed values, and whether it may be left out. */
function schemaFields(path: string, schema: Schema): readonly Entry[] {
  const { type = [], properties = {}, additionalProperties, required = [], items, anyOf = [], oneOf = [] } = schema;
  const values = schema.enum ?? ('const' in schema ? [schema.const] : []);
  return [
    ...['field', ...[type].flat(), ...values.map((value) => `=${value}`)].map((item): Entry => [path, item]),
    ...Object.entries(properties).flatMap(([name, field]): readonly Entry[] => [
      ...(required.includes(name) ? [] : [[`${path}.${name}`, 'optional'] as const]),
      ...schemaFields(`${path}.${name}`, field),
    ]),
    ...(typeof additionalProperties === 'object' ? schemaFields(`${path}.*`, additionalProperties) : []),
    ...(items === undefined ? [] : schemaFields(`${path}[]`, items)),
    ...[...anyOf, ...oneOf].flatMap((choice) => schemaFields(path, choice)),
  ];
}
