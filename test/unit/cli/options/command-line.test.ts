import { expect, it } from 'vitest';
import { resumingArguments } from '../../../../src/cli/options/command-line.ts';

it.each([
  ['up --yes -f prod.yaml -o json', 'up'],
  ['-ojson upgrade --to v1.37.4 --file=prod.yaml -y --timeout 1h', 'upgrade --to v1.37.4'],
  ['machine replace w1 --confirm w1 --cluster demo', 'machine replace w1'],
  ['node drain w1 --force --debug', 'node drain w1 --force'],
])('the command that continues "%s" confirms nothing, and names no cluster file', (given, expected) =>
  expect(resumingArguments(given.split(' ')).join(' ')).toBe(expected),
);
