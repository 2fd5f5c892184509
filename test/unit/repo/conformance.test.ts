import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { demoSpec } from '../../../src/spec/init.ts';
import { parseSpec } from '../../../src/spec/load.ts';

it('runs the conformance tests with the settings of init', () => {
  const { spec } = parseSpec(readFileSync('test/conformance/cluster.yaml', 'utf8'), 'the demo cluster');
  expect(spec).toEqual(demoSpec({ name: 'conformance', subnet: '10.172.0.0/24' }));
});
