import { OPERATIONS } from '../../src/cluster/health/unfinished/catalogue.ts';
import { WORK } from '../../src/cluster/health/unfinished/operation.ts';
import { code, page, table } from './markdown.ts';

/** The runbook for every operation that can be unfinished. */
export function renderInterruptedPage(): string {
  const rows = OPERATIONS.map(({ name, mark, finishedBy, blocks }) => [
    name,
    finishedBy,
    blocks === undefined ? '' : `${blocks.work.map((work) => WORK[work]).join('; ')}: ${code(blocks.code)}`,
    mark,
  ]);
  return page(
    'If a command was interrupted',
    'Run commands [beside your `cluster.yaml`](README.md#where-to-run-commands).',
    [
      '## Symptoms',
      'A command was killed, lost its connection, or failed half-way. `status`, `health`, `diagnose` and the dashboard name the unfinished operation. They read its marks, which outlast a reboot.',
      '## Fix',
      'Run the command that `quorate diagnose` prints, with the same `cluster.yaml`. While the [operator lock](../guides/teams.md#runs-in-progress) exists, that is the interrupted command with its flags. Otherwise add the flags that you still want, such as `--upgrade-packages`. Several operations are finished in the order of this table.',
      table(['unfinished', 'finished by', 'refused until then', 'its mark'], rows),
      'A rotation that waits between two stages, or for `--finish`, is only a note: you decide when it continues. `quorate release` refuses a machine that has the mark of a join, an upgrade, a removal or an endpoint change.',
      '## Done when',
      'The command succeeds, and `quorate diagnose` names no interrupted operation.',
      '## If it does not work',
      [
        '- `LOCKED`: the command is still running, or its lock has yet to expire.',
        '- It stops at the same step again: `quorate diagnose` names the cause before the operation. Fix that first.',
        '- A [restore](restore-unfinished.md), a [recovery](quorum-recovery-unfinished.md) and a [move of volumes](../guides/storage-and-ingress.md#move-volumes) have pages of their own.',
      ].join('\n'),
      '## Data loss',
      'None from the interruption.',
    ],
  );
}
