// Gives Helm the same values as a file and through cluster.yaml, and compares what its templates get.
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseDocuments } from '../../src/charts/objects.ts';
import { writeYaml } from '../../src/core/formats/yaml.ts';
import { DIFFERENT, inlineValues, SAME } from '../helpers/artifacts/helm-values.ts';
import { useDirectory } from '../helpers/system/directory.ts';
import { helmPath } from '../support/applications/charts.ts';

const chart = useDirectory();
const HELM = await helmPath();

const piece = fc.constantFrom(...'0 0 1 7 8 9 10 _ . e E - + x X o O b B f :3'.split(' '));
const generated = fc.array(piece, { minLength: 1, maxLength: 6 }).map((pieces) => pieces.join(''));
const samples = await fc.sample(generated, { seed: 128, numRuns: 3000 });
const SCALARS = [...new Set([...DIFFERENT, ...SAME, ...samples])].filter((text) => text !== '-');

const MERGES = [
  '{ x: 2, <<: { x: 1 } }',
  '{ <<: { x: 1 }, x: 2 }',
  '{ x: 1, <<: { x: 1, z: 2 } }',
  '{ <<: [{ x: 1 }, { x: 2 }] }',
  '{ <<: { x: 1 }, <<: { x: 2 } }',
  '{ <<: { x: 1, <<: { x: 3 } } }',
  '{ <<: { x: off }, x: 2 }',
  '{ "<<": { x: 1 } }',
];
const TAGS = ['!!str no', '!!int "5"', '!!bool yes', '!!bool true', '!!int 010'];

describe('Helm', () => {
  function rendered(values: string): Readonly<Record<string, unknown>> {
    mkdirSync(join(chart, 'templates'), { recursive: true });
    writeFileSync(join(chart, 'Chart.yaml'), 'apiVersion: v2\nname: a\nversion: 1.0.0\n');
    writeFileSync(join(chart, 'templates/a.yaml'), 'values: "{{ toJson .Values | b64enc }}"\n');
    const options = { input: values, encoding: 'utf8', maxBuffer: 2 ** 26 } as const;
    const output = execFileSync(HELM, ['template', 'a', chart, '--values=-'], options);
    return JSON.parse(Buffer.from(/values: "(.*)"/.exec(output)?.[1] ?? '', 'base64').toString());
  }

  /** Each text is the value of its own key. Helm refuses a file with an infinite number. */
  function compare(texts: readonly string[]) {
    const file = texts.map((text, index) => `k${index}: ${text}`).join('\n');
    const { values, warnings } = inlineValues(file);
    const finite = JSON.parse(JSON.stringify(values));
    const [direct, inline] = [rendered(file), rendered(writeYaml(finite))];
    const warned = new Set(warnings.map((warning) => /values\.(k\d+)/.exec(warning.path)?.[1]));
    expect(inline).toEqual(finite);
    return {
      different: texts.filter((_, index) => !isDeepStrictEqual(direct[`k${index}`], inline[`k${index}`])),
      warned: texts.filter((_, index) => warned.has(`k${index}`)),
    };
  }

  it('reads inline values differently exactly where quorate refuses them', () => {
    const { different, warned } = compare([...SCALARS, ...MERGES, ...TAGS].map((text) => `\n  - ${text}`));
    expect(warned).toEqual(different);
    expect(different).toEqual(expect.arrayContaining(DIFFERENT.map((text) => `\n  - ${text}`)));
  });

  it('reads no key differently that quorate accepts', () => {
    const keys = [...SCALARS, '1.23456789', '0.00001', '1234567.5'].filter((key) => !/^(?:~|null|0xF+)$/i.test(key));
    const { different, warned } = compare(keys.map((key) => `\n  ${key}: 1`));
    expect(different.length).toBeGreaterThan(DIFFERENT.length);
    expect(different.filter((text) => !warned.includes(text))).toEqual([]);
  });

  it('reads values as quorate reads those of manifests', () => {
    const file = `all:\n${SCALARS.map((text) => `  - ${text}\n`).join('')}`;
    expect(JSON.stringify(parseDocuments(file)[0], null, 1)).toBe(JSON.stringify(rendered(file), null, 1));
  });
});
