// A command that has left work undone says so last.
import { expect, it } from 'vitest';
import { type CommandModule, makeCommand } from '../../../src/cli/command.ts';
import { useDirectory } from '../../helpers/system/directory.ts';
import { fakeIo } from './harness.ts';

useDirectory('QUORATE_STATE_DIR');

const module: CommandModule = {
  command: { kind: 'Work', description: '', examples: [] },
  run: async ({ ctx }) => {
    ctx.emit('warning', { text: 'a token stays', isLeftUndone: true });
    ctx.emit('warning', { text: 'the line is slow' });
    return { data: {}, text: () => 'done' };
  },
};

async function stdoutOf(...argv: readonly string[]): Promise<string> {
  const { io, stdout } = fakeIo();
  const command = await makeCommand(
    { io, exitCode: 0 },
    { name: 'work', summary: '', load: async () => module },
    'all',
  );
  await command.parseAsync(argv, { from: 'user' });
  return stdout();
}

it('repeats only that warning below the result', async () => {
  expect(await stdoutOf()).toBe('done\n! incomplete: a token stays\n');
});

it('lists it in the JSON document', async () => {
  expect(JSON.parse(await stdoutOf('-o', 'json'))).toMatchObject({
    warningEvents: ['a token stays', 'the line is slow'],
    leftUndone: ['a token stays'],
  });
});
