// Writes schema/cluster.schema.json from the zod schema. A unit test fails when this was forgotten.
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { renderJsonSchema } from '../src/spec/json-schema.ts';

mkdirSync('schema', { recursive: true });
writeFileSync('schema/cluster.schema.json', renderJsonSchema());
// As everything else in the repository is formatted.
execFileSync('node_modules/.bin/biome', ['format', '--write', 'schema/cluster.schema.json'], {
  stdio: ['ignore', 'ignore', 'inherit'],
});
