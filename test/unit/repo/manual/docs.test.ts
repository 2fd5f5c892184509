import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { eventDeclarations } from '../../../../scripts/docs/events.ts';
import { renderReference } from '../../../../scripts/docs/index.ts';
import { ERRORS } from '../../../../src/core/error-codes.ts';
import { ROOT, sourcesBelow } from '../sources.ts';

const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');
const EVENTS_SOURCE = read('src/core/events.ts');

describe('the reference pages', async () => {
  it.each(Object.entries(await renderReference(EVENTS_SOURCE)))(
    '%s is in step with the code (else: make docs)',
    (path, text) => {
      expect(existsSync(join(ROOT, path)) ? read(path) : 'missing').toBe(text);
    },
  );

  it('have every error code, and no other', () => {
    const documented = [...read('docs/reference/errors.md').matchAll(/^\| `([A-Z_]+)` /gm)].map(([, code]) => code);
    expect(documented.sort()).toEqual(Object.keys(ERRORS).sort());
  });

  it('have every event of the registry', () => {
    const declared = [...EVENTS_SOURCE.matchAll(/^ {2}'?([a-z]+(?:\.[a-z]+)*)'?: \{/gm)].map(([, code]) => code);
    expect(eventDeclarations(EVENTS_SOURCE).map(({ code }) => code)).toEqual(declared);
    expect(declared).toContain('run.started');
    expect(declared).toContain('note');
  });
});

describe('docs', () => {
  const diagrams = readdirSync(join(ROOT, 'site/pictures')).filter((name) => name.endsWith('.dot'));

  it.each(diagrams)('have a diagram in step with site/pictures/%s (else: make pictures)', (name) => {
    const svg = read(`docs/images/${name.replace(/dot$/, 'svg')}`);
    expect(svg).toContain(read(`site/pictures/${name}`));
    expect(svg).toContain(read('site/pictures/style.css'));
  });

  it('say in docs/development/source-tour.md what every folder of src is', () => {
    const text = read('docs/development/source-tour.md');
    const folders = [...new Set(sourcesBelow('src').map(({ path }) => path.split('/').slice(0, 2).join('/')))];
    expect(folders.filter((folder) => !text.includes(`\`${folder}/\``))).toEqual([]);
  });

  it('describe every kind of JSON document in docs/reference/json-output.md', () => {
    const kinds = sourcesBelow('src/cli/commands').flatMap(({ text }) =>
      [...text.matchAll(/^ {2}kind: '(\w+)',$/gm)].map(([, kind]) => kind ?? ''),
    );
    const text = read('docs/reference/json-output.md');
    expect(kinds.length).toBeGreaterThan(10);
    expect([...new Set([...kinds, 'Error'])].filter((kind) => !text.includes(`\`${kind}\``))).toEqual([]);
  });
});
