import { expect, it } from 'vitest';
import { pauseFor } from '../../../src/machines/fleet.ts';
import { cpuWeightOf } from '../../../src/machines/local/cgroups.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';

it.each([2, 10, 47])('beside %i busy local workers, a control plane gets an eighth of the CPU or more', (workers) => {
  const spec = makeSpec({ workers });
  const total = spec.machines.reduce((sum, machine) => sum + (cpuWeightOf(spec, machine) ?? 100), 0);
  expect(100 / total).toBeGreaterThan(1 / 8);
});

it('polls of ten times the machines are ten times as rare, and none is rarer', () => {
  expect([2, 4, 67, 200].map((workers) => pauseFor(makeSpec({ workers }), 500))).toEqual([500, 500, 5000, 5000]);
});
