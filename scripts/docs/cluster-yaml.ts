import { renderClusterYaml } from '../../src/spec/init.ts';
import { specReference } from './fields.ts';
import { code, fence, page, table } from './markdown.ts';
import { ownedTable } from './owned.ts';

const TEXT = `The file is YAML 1.2, in UTF-8 or UTF-16.

- Quote strings that look like numbers: \`rack: "007"\`, \`kubernetes: "1.30"\`. \`on\`, \`yes\` and \`no\` are strings.
- Helm and Kubernetes read \`no\` as false and \`0644\` as octal. In chart values and component settings, \`validate\`, \`plan\` and \`up\`
  warn of each such difference. Write \`false\` and \`420\`, or quote the text.
- Variables such as \`\${NAME}\` are not substituted, and get a warning. If you mean that text, write \`!!str \${NAME}\`.
- In braces, a comma ends a value. Quote such values: \`{ ports: "80,443" }\`.
- After a syntax error, the rest of the file is not checked. Correct it, and run \`validate\` again.
- \`validate\` warns of each file that cluster.yaml names and that is missing or broken. In CI, use \`validate --strict\`.
- An empty label is \`""\`: \`node-role.kubernetes.io/worker: ""\`.
- Machines can share fields through YAML anchors. quorate ignores top-level fields that begin with \`x-\`, so you can define them there:
  \`x-large: &large { role: worker, local: { memory: 8GiB } }\`, then \`{ name: worker1, <<: *large }\`.
- Every machine and the endpoint have an IPv4 address. [Dual stack](../guides/dual-stack.md) adds IPv6.`;

export function renderClusterYamlPage(): string {
  const rows = specReference().map((field) => [
    code(field.path),
    `${field.type}${field.required ? ', required' : ''}`,
    code(field.default ?? ''),
    field.example === undefined ? field.description : `${field.description} Example: ${code(field.example)}`,
  ]);
  return page(
    'cluster.yaml',
    'This file describes one cluster. `quorate init` writes a commented file, and `quorate validate` checks it. Editors can complete the fields with [schema/cluster.schema.json](../../schema/cluster.schema.json): copy it beside your file, and add the first line `# yaml-language-server: $schema=cluster.schema.json`.',
    [
      table(['field', 'type', 'default', 'meaning'], rows),
      ...[
        '## Flags and fields that quorate sets',
        '[Kubernetes settings](../guides/settings.md) accept all component flags and fields except these:',
        ownedTable(),
      ],
      ...['## YAML', TEXT],
      ...['## Example', fence(renderClusterYaml(), 'yaml')],
    ],
  );
}
