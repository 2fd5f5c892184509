import { describe } from 'vitest';
import { TYPED, testQuickStart } from './support/quick-start.ts';
import { dockerTree } from './support/system.ts';

describe('the quick start beside Docker', () =>
  testQuickStart({
    name: 'docker',
    tree: dockerTree,
    prefix: '172.29.78',
    firewall: 'br_netfilter\n-P FORWARD DROP',
    lines: TYPED.filter((line) => line.endsWith('backup save')),
  }));
