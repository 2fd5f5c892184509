import * as fc from 'fast-check';
import type { Simulation } from './simulate.ts';

/** Simulations from calm to wild: some hundred operations at most. */
export const SIMULATIONS: fc.Arbitrary<Simulation> = fc.record({
  seed: fc.integer({ min: 0, max: 2 ** 32 - 1 }),
  clients: fc.integer({ min: 2, max: 6 }),
  operationsPerClient: fc.integer({ min: 6, max: 30 }),
  crashes: fc.constantFrom(0, 0.05, 0.2, 0.5),
  latencyMs: fc.constantFrom(5, 30, 150),
});
