import { describe, expect, it } from 'vitest';
import { chooseProbePairs } from '../../../../src/cluster/network/pairs.ts';
import { createRandom } from '../../../../src/drills/planning/targets.ts';

const names = (count: number) => Array.from({ length: count }, (_, index) => `n${index + 1}`);
const pairsOf = (chosen: ReturnType<typeof chooseProbePairs>) =>
  [...chosen].flatMap(([from, others]) => others.map((to) => [from, to].sort().join(' ')));

describe('the pairs of nodes that are tried', () => {
  it.each([0, 1, 2, 3, 4, 5, 15, 16])('are all pairs of %i nodes, each once', (count) => {
    const pairs = pairsOf(chooseProbePairs(names(count)));
    expect(pairs).toHaveLength((count * (count - 1)) / 2);
    expect(new Set(pairs).size).toBe(pairs.length);
  });

  it.each([
    [17, 4],
    [100, 6],
    [1_000, 9],
    [5_000, 12],
  ])('are few for each of %i nodes: %i', (count, each) => {
    const chosen = chooseProbePairs(names(count));
    const pairs = pairsOf(chosen);
    expect(pairs).toHaveLength(count * each);
    expect(new Set(pairs).size).toBe(pairs.length);
  });

  it('are other ones each time, until all have been tried', () => {
    const { next } = createRandom(1);
    const tried = new Set<string>();
    for (let attempt = 0; attempt < 100; attempt += 1)
      for (const pair of pairsOf(chooseProbePairs(names(40), next))) tried.add(pair);
    expect(tried.size).toBe((40 * 39) / 2);
  });
});
