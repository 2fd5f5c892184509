// Makes every slip of the hand in every line of a cluster.yaml.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parseSpec } from '../../../../src/spec/load.ts';
import { problemsOf } from '../../../helpers/spec/follow-fix.ts';
import { slipsOf } from '../../../helpers/spec/slips.ts';

const TEXT = readFileSync(join(import.meta.dirname, '../fixtures/block.yaml'), 'utf8');
const { spec } = parseSpec(TEXT);
const CONTENT_LINE = TEXT.split('\n').findIndex((line) => line.includes('content: |')) + 2;

it.each(slipsOf(TEXT).filter(({ line }) => line !== CONTENT_LINE))(
  '$name in line $line changes nothing, or is one problem there',
  ({ line, text }) => {
    const [problem, ...more] = problemsOf(text);
    if (problem === undefined) return expect(parseSpec(text).spec).toEqual(spec);
    expect(more).toEqual([]);
    expect(Math.abs(problem.line - line)).toBeLessThanOrEqual(1);
    const [, spaces] = /^indent it with (\d+) spaces$/.exec(problem.fix) ?? [];
    if (spaces === undefined) return;
    const lines = text.split('\n');
    const repaired = ' '.repeat(Number(spaces)) + lines[problem.line - 1]?.trimStart();
    expect(parseSpec(lines.with(problem.line - 1, repaired).join('\n')).spec).toEqual(spec);
  },
);
