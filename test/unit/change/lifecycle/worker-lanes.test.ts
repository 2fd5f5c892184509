import { expect, it } from 'vitest';
import { inWorkerLanes, maxUnavailableWorkers } from '../../../../src/change/lifecycle/worker-lanes.ts';
import { clusterFileText } from '../../../../src/spec/export.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import { machinesOf } from '../../../../src/spec/types.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const fileWith = (lines: string) =>
  clusterFileText(makeSpec({ driver: 'local' })).replace('\nspec:\n', `\nspec:\n  ${lines}\n`);

it.each([
  [undefined, 2, 1],
  [undefined, 29, 2],
  ['25%', 10, 2],
  ['1%', 10, 1],
  ['100%', 7, 7],
  [3, 10, 3],
])('maxUnavailable %s of %i workers is %i', (maxUnavailable, workers, expected) => {
  expect(maxUnavailableWorkers(makeSpec({ workers, overrides: { rollingUpdate: { maxUnavailable } } }))).toBe(expected);
});

it('gives no lane to a worker without steps', () => {
  const spec = makeSpec({ workers: 4, overrides: { rollingUpdate: { maxUnavailable: 2 } } });
  const steps = inWorkerLanes(spec, machinesOf(spec, 'worker'), ({ name }, lane) =>
    name === 'w2' ? [] : [{ id: name, lane, title: '', why: '', run: async () => {} }],
  );
  expect(steps.map(({ id, lane }) => `${id} ${lane}`)).toEqual(['w1 batch-0', 'w3 batch-1', 'w4 batch-0']);
});

it.each(['0', '-1', '1.5', '"0%"', '"101%"', 'all', 'true'])('refuses maxUnavailable: %s', (value) => {
  expect(() => parseSpec(fileWith(`rollingUpdate: { maxUnavailable: ${value} }`))).toThrow(
    /maxUnavailable .* (number of workers|less than 1)/,
  );
});

it('exports the pace, but not the power command', () => {
  const { spec } = parseSpec(fileWith('rollingUpdate: { maxUnavailable: 25% }\n  powerOffCommand: [./off, secret]'));
  expect(spec.powerOffCommand).toEqual(['./off', 'secret']);
  const exported = parseSpec(clusterFileText(spec)).spec;
  expect([exported.rollingUpdate, exported.powerOffCommand]).toEqual([{ maxUnavailable: '25%' }, undefined]);
});
