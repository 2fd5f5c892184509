import { isPresent } from '../../core/reading.ts';
import { describeSide, splitSides, splitTitle } from '../etcd/split.ts';
import { type Condition, failed, ok, unknown } from './condition.ts';

export const noSplitBrain: Condition = {
  id: 'etcd-history',
  title: 'etcd has one history',
  check: (_spec, observed) => {
    const sides = splitSides(observed);
    if (sides !== undefined) return failed(`${splitTitle(sides)}: ${sides.map(describeSide).join(' | ')}`);
    return isPresent(observed.etcd) ? ok('no member disagrees') : unknown('no etcd member responds');
  },
};
