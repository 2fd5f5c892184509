import { describe } from 'vitest';
import { TYPED, testQuickStart } from './support/quick-start.ts';
import { laptopTree } from './support/system.ts';

describe('the quick start on a stock Debian 13', () =>
  testQuickStart({ name: 'stock', tree: laptopTree, prefix: '172.29.77', firewall: '', lines: TYPED }));
