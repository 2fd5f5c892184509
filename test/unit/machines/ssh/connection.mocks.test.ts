import { expect, it, vi } from 'vitest';
import { type Context, silentContext } from '../../../../src/core/context.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import { Semaphore } from '../../../../src/core/semaphore.ts';
import { sharing } from '../../../../src/core/sharing.ts';
import { Connection } from '../../../../src/machines/ssh/connection.ts';
import { firstLogin } from '../../../../src/machines/ssh/login.ts';
import type { SshTarget } from '../../../../src/machines/ssh/target.ts';

vi.mock('../../../../src/machines/ssh/login.ts', () => ({ firstLogin: vi.fn() }));

it.each([
  ['SSH_AUTH_FAILED', 2],
  ['MACHINE_UNREACHABLE', 6],
] as const)('after %s, two looks with three readings each try %i logins', async (code, logins) => {
  vi.mocked(firstLogin).mockReset().mockRejectedValue(new QuorateError(code, 'no login'));
  const connection = new Connection({} as SshTarget, new Semaphore(1));
  const read = (ctx: Context) => expect(connection.session(ctx, async () => {})).rejects.toMatchObject({ code });
  for (const _look of [1, 2])
    await sharing(silentContext(), async (own) => {
      for (const _reading of [1, 2, 3]) await read(own);
    });
  expect(firstLogin).toHaveBeenCalledTimes(logins);
});
