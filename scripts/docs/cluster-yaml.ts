import { FILE_LIMITS, LINES_PER_VALUE, MAX_ALIASES, MAX_DEPTH } from '../../src/core/files/limits.ts';
import { type FieldReference, specReference } from './fields.ts';
import { code, page, table } from './markdown.ts';
import { ownedTable } from './owned.ts';

const TEXT = `The file is YAML 1.2.

- Quote strings that look like numbers: \`rack: "007"\`, \`kubernetes: "1.30"\`. \`on\`, \`yes\` and \`no\` are strings.
- Helm and Kubernetes read \`no\` as false and \`0644\` as octal. In chart values and component settings, each such
  difference is an error. Write \`false\` and \`420\`, or quote the text.
- Variables such as \`\${NAME}\` are not substituted, and are errors. If you mean that text, write \`!!str "\${NAME}"\`, or
  \`!!str |\` before a block. Scripts in \`hostFiles\` and \`powerOffCommand\` need no such mark.
- To Kubernetes, \`512m\` is half a byte, so it is an error for memory and disk space. Write \`512Mi\`.
- A line break or control character is an error, except in scripts, expressions, chart values and configuration files.
- Restores, recoveries, backups and diagnoses load a file with these errors, and warn.
- In braces, a comma ends a value. Quote such values: \`{ ports: "80,443" }\`.
- After a syntax error, the rest of the file is not checked. Correct it, and run \`validate\` again.
- \`validate\` warns of each file that cluster.yaml names and that is missing or broken. In CI, use \`validate --strict\`.
- An empty label is \`""\`: \`node-role.kubernetes.io/worker: ""\`.
- Machines can share fields through YAML anchors. quorate ignores top-level fields that begin with \`x-\`, so you can define them there:
  \`x-large: &large { role: worker, local: { memory: 8GiB } }\`, then \`{ name: worker1, <<: *large }\`.
- Every machine and the endpoint have an IPv4 address. [Dual stack](../guides/dual-stack.md) adds IPv6.`;

const LIMITS = [
  'Text files must be UTF-8, with any line ends. quorate refuses a file beyond these limits:',
  table(
    ['file', 'size', 'keys and values in YAML'],
    Object.values(FILE_LIMITS).map((limit) => [
      limit.what,
      `${limit.mib} MiB`,
      'values' in limit ? limit.values.toLocaleString('en') : '',
    ]),
  ),
  `Maps and lists may be nested ${MAX_DEPTH} levels deep. A YAML file may have ${LINES_PER_VALUE} times as many lines as its limit of values. A YAML document may have ${MAX_ALIASES.toLocaleString('en')} aliases; each counts with all values that it repeats. 500 machines need about 10,000 values. Backups, the artifacts of a bundle and JSON dumps are streamed, and may have any size.`,
];

/** The fields below an object or a list, without the parent's path. */
function below(fields: readonly FieldReference[], { path }: FieldReference): readonly FieldReference[] {
  return fields
    .filter((field) => field.path.startsWith(`${path}.`) || field.path.startsWith(`${path}[].`))
    .map((field) => ({ ...field, path: field.path.slice(path.length) }));
}

/** Objects that have the same fields as an earlier one refer to it. */
function withoutRepeats(fields: readonly FieldReference[]): readonly FieldReference[] {
  const firstWith = new Map<string, string>();
  const repeated = new Set<string>();
  return fields.flatMap((field) => {
    if (repeated.has(field.path)) return [];
    const children = below(fields, field);
    if (children.length < 2) return [field];
    const key = JSON.stringify(children.map((child) => ({ ...child, example: undefined })));
    const first = firstWith.get(key);
    if (first === undefined) {
      firstWith.set(key, field.path);
      return [field];
    }
    for (const child of children) repeated.add(field.path + child.path);
    return [{ ...field, description: `${field.description} It has the fields of ${code(first)}.` }];
  });
}

/** An example adds nothing if the type lists the values, or if a default or the rows below show one. */
function meaning(fields: readonly FieldReference[], field: FieldReference): string {
  const isObvious = /^(boolean|integer|".*"|.* \| .*)$/.test(field.type) || field.default === field.example;
  // A description that names the default also covers its exceptions.
  const hasDefault = field.default !== undefined && !/\bDefaults?:/.test(field.description);
  const text = hasDefault ? `${field.description} Default: ${code(field.default ?? '')}.` : field.description;
  return field.example === undefined || isObvious || below(fields, field).length > 0
    ? text
    : `${text} Example: ${code(field.example)}`;
}

export function renderClusterYamlPage(): string {
  const fields = specReference();
  const rows = withoutRepeats(fields).map((field) => [
    code(field.path),
    `${field.type}${field.required ? ', required' : ''}`,
    meaning(fields, field),
  ]);
  return page(
    'cluster.yaml',
    'This file describes one cluster. `quorate init` writes a short one, and `quorate validate` checks it. Editors can complete the fields with [schema/cluster.schema.json](../../schema/cluster.schema.json): copy it beside your file, and add the first line `# yaml-language-server: $schema=cluster.schema.json`.',
    [
      table(['field', 'type', 'meaning'], rows),
      ...[
        '## Flags and fields that quorate sets',
        '[Kubernetes settings](../guides/settings.md) accept all component flags and fields except these:',
        ownedTable(),
      ],
      ...['## YAML', TEXT],
      ...['## Limits of files', ...LIMITS],
    ],
  );
}
