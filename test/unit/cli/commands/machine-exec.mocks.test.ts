import { expect, it, vi } from 'vitest';
import { openFleet } from '../../../../src/change/open/open-fleet.ts';
import type { Session } from '../../../../src/cli/command.ts';
import { run } from '../../../../src/cli/commands/machine/exec.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { createFleet } from '../../../../src/machines/fleet.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

vi.mock('../../../../src/change/open/open-fleet.ts', () => ({ openFleet: vi.fn() }));

/** The command fails on w1. */
async function exec(
  names: string,
  options = {},
): Promise<{ readonly ran: readonly string[]; readonly result: unknown }> {
  const ran: string[] = [];
  const answer = vi.fn((_command, { spec: { name } }) => {
    ran.push(name);
    return { exitCode: name === 'w1' ? 3 : 0 };
  });
  const driver = createFakeDriver({ power: 'running', rules: [{ when: ['uptime'], answer }] });
  vi.mocked(openFleet).mockReturnValue(createFleet(makeSpec(), () => driver));
  const session = { ctx: silentContext(), options, spec: async () => makeSpec() } as unknown as Session;
  const result = await run(session, { args: [names, ['uptime']], options: {} }).catch(() => 'refused');
  return { ran, result };
}

it.each([
  ['cp1,cp2,w2', ['cp1', 'cp2', 'w2'], 0],
  ['cp1,w1,w2', ['cp1', 'w1'], 3],
  ['cp1,typo', [], 'refused'],
])('machine exec %s runs on %j, and ends with %s', async (names, ran, result) => {
  expect(await exec(names)).toEqual({ ran, result });
});

it('machine exec -o json lists the result of each machine that ran the command', async () => {
  const results = [
    { machine: 'cp1', exitCode: 0 },
    { machine: 'w1', exitCode: 3 },
  ];
  const { result } = await exec('cp1,w1,w2', { output: 'json' });
  expect(result).toMatchObject({ exitCode: 3, data: { ...results[1], results } });
});
