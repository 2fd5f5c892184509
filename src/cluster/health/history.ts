import { describeSide, splitSides, splitTitle } from '../etcd/split.ts';
import { type Condition, failed, ok, skipped } from './condition.ts';

export const noSplitBrain: Condition = {
  id: 'etcd-history',
  title: 'etcd has one history',
  check: (_spec, observed) => {
    const sides = splitSides(observed);
    if (sides !== undefined) return failed(`${splitTitle(sides)}: ${sides.map(describeSide).join(' | ')}`);
    return observed.etcd === undefined ? skipped('no etcd member responds') : ok('no member disagrees');
  },
};
