// The page with all inputs and outputs of a module.
import type { Body, HclFile } from './hcl.ts';

export function referencePage(files: readonly HclFile[]): string {
  const inputs = entriesOf(files, 'variable').map(([name, body]) => {
    const value = 'default' in body ? code(JSON.stringify(body.default)) : '**required**';
    return `| \`${name}\` | ${code(typeOf(body))} | ${value} | ${body.description} |`;
  });
  const outputs = entriesOf(files, 'output').map(([name, body]) => `| \`${name}\` | ${body.description} |`);
  return `# Inputs and outputs

A test writes this page from \`variables.tf\` and \`outputs.tf\`: \`npx vitest run --project unit test/unit/deploy -u\`

## Inputs

| name | type | default | description |
|---|---|---|---|
${inputs.join('\n')}

## Outputs

| name | description |
|---|---|
${outputs.join('\n')}
`;
}

export function entriesOf(
  files: readonly HclFile[],
  kind: 'variable' | 'output',
): readonly (readonly [string, Body])[] {
  return files
    .flatMap(({ document }) => Object.entries(document[kind] ?? {}))
    .map(([name, [body = {}]]) => [name, body]);
}

/** `${object({ size = number })}` without its marks, in one line. */
function typeOf({ type }: Body): string {
  return String(type)
    .replace(/^\$\{(.*)\}$/s, '$1')
    .replace(/\s*\n\s*/g, ', ')
    .replace(/\s+/g, ' ')
    .replace('({, ', '({ ')
    .replace(', })', ' })');
}

function code(text: string): string {
  return `\`${text}\``;
}
