import { Option } from 'commander';
import type { CommandDefinition } from '../command.ts';
import { UP_DESCRIPTION, UP_OPTIONS } from '../operations/run-up.ts';

export const command: CommandDefinition = {
  kind: 'Up',
  description: `${UP_DESCRIPTION} Without a file it builds the built-in demo: 3 control planes and 2 workers on this host, or with --single one machine that does everything.`,
  examples: [
    ['quorate up', 'the demo, or ./cluster.yaml'],
    ['quorate up --single', 'the demo on one machine, with little memory'],
    ['quorate up -f prod.yaml --dry-run', 'only show what would be done'],
    ['quorate up --plan plan.json', 'only what quorate plan --out plan.json showed'],
    ['quorate up --restore-objects', 'also undo edits made with kubectl'],
    ['quorate up --rebalance --dry-run', 'show which workloads would be spread'],
    ['quorate up --yes -o json', 'in a script'],
  ],
  takes: ['cluster', 'act'],
  options: [new Option('--single', 'build the demo with one machine that does everything'), ...UP_OPTIONS],
};

export { runUp as run } from '../operations/run-up.ts';
