// The first lines of `quorate status` in a terminal.

import { listOf } from '../../assess/report/words.ts';
import type { EarlyFact } from '../../cluster/observe/early-facts.ts';
import type { StatusFacts } from '../../cluster/status/status.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { count } from '../../core/terminal/format.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import { section } from './status.ts';

const named = (names: readonly string[]): string => listOf(escapeControlCharacters(names), 'and', 4);

export function renderEarlyFact(fact: EarlyFact, theme: Theme): string {
  const { red } = theme.style;
  if (fact.of === 'endpoint')
    return section('API', [fact.isUsed ? `ready at ${fact.url}` : red(`not ready at ${fact.url}`)], theme);
  if (fact.of === 'nodes') {
    const { nodes, notReady } = fact;
    const others = notReady.length === 0 ? '' : `; ${red(`NotReady: ${named(notReady)}`)}`;
    return section('Nodes', [`${nodes - notReady.length} of ${nodes} Ready${others}`], theme);
  }
  const { voters, silent, leader } = fact;
  const parts = [
    `${voters - silent.length} of ${count(voters, 'voter')} up`,
    leader === undefined ? red('no leader') : `${named([leader])} leads`,
    ...(silent.length === 0 ? [] : [red(`silent: ${named(silent)}`)]),
  ];
  return section('Members', [parts.join('; ')], theme);
}

/** Known before the probes of a broken cluster have timed out. */
export function renderLateMachines({ machines }: StatusFacts, theme: Theme): string {
  const silent = machines.flatMap(({ name, state }) =>
    state === 'running' ? [] : `${name} ${state === 'unreachable' ? 'has not answered yet' : `is ${state}`}`,
  );
  return silent.length === 0 ? '' : section('So far', [theme.style.red(silent.join(', '))], theme);
}
