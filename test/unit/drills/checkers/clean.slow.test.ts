import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { checkHistory } from '../../../../src/drills/checkers/index.ts';
import { simulate } from '../../../helpers/drills/simulate.ts';
import { SIMULATIONS } from '../../../helpers/drills/simulations.ts';

describe('the checkers', () => {
  it('raise no false alarm over 1,000 histories of a store that keeps its promises', async () => {
    const property = fc.property(SIMULATIONS, (simulation) => {
      const bad = checkHistory(simulate(simulation)).filter(({ verdict }) => verdict !== 'pass');
      expect(bad).toEqual([]);
    });
    await fc.assert(property, { numRuns: 1000 });
  });
});
