import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { checkHistory } from '../../../../src/drills/checkers/index.ts';
import { Random } from '../../../helpers/drills/random.ts';
import { simulate } from '../../../helpers/drills/simulate.ts';
import { SIMULATIONS } from '../../../helpers/drills/simulations.ts';
import { VIOLATIONS } from '../../../helpers/drills/violations.ts';

const RUNS = 40;

describe('the checkers catch every planted violation', () => {
  it.each(VIOLATIONS.map((violation) => [violation.name, violation] as const))('%s', async (_name, violation) => {
    let planted = 0;
    const property = fc.property(SIMULATIONS, (simulation) => {
      const random = new Random(simulation.seed + 1);
      const history = violation.plant(simulate(simulation), random);
      fc.pre(history !== undefined);
      planted += 1;
      const bad = checkHistory(history).filter(({ verdict }) => verdict !== 'pass');
      expect(bad.map(({ check, verdict }) => ({ check, verdict }))).toEqual([
        { check: violation.check, verdict: 'fail' },
      ]);
      expect(bad[0]?.anomaly?.text).toMatch(/ at \d+\.\d{3} s|, but |seen at/);
      expect(bad[0]?.anomaly?.excerpt.length).toBeGreaterThan(0);
    });
    await fc.assert(property, { numRuns: RUNS, maxSkipsPerRun: 1000 });
    expect(planted).toBeGreaterThanOrEqual(RUNS);
  });
});
