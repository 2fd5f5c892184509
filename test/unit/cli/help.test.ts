import type { Command } from 'commander';
import { describe, expect, it } from 'vitest';
import type {} from '../../../src/cli/command.ts';
import { buildProgram } from '../../../src/cli/program.ts';
import { cli, fakeIo } from './harness.ts';

const program = await buildProgram({ io: fakeIo().io, exitCode: 0 }, 'all');

function* allCommands(command: Command): Generator<Command> {
  for (const child of command.commands) {
    if (child.name() === '__complete') continue;
    yield child;
    yield* allCommands(child);
  }
}
/** `etcd member remove`. */
const nameOf = (command: Command): string =>
  command.parent?.parent ? `${nameOf(command.parent)} ${command.name()}` : command.name();
const commands = [...allCommands(program)];

describe('help', () => {
  it.each([[[]], [['--help']], [['help']], [['--no-color', '-h']]])('fits one screen for %j', async (argv) => {
    const { exitCode, stdout, stderr } = await cli(argv);
    expect([exitCode, stderr]).toEqual([0, '']);
    const lines = stdout.split('\n');
    expect(lines.length).toBeLessThanOrEqual(40);
    expect(lines.filter((line) => line.length > 80 || line.includes('undefined'))).toEqual([]);
    await expect(stdout).toMatchFileSnapshot('../../golden/cli/help.txt');
  });

  it('lists every command with --all', async () => {
    const { exitCode, stdout } = await cli(['help', '--all']);
    expect(exitCode).toBe(0);
    const missing = program.commands.filter((command) => !stdout.includes(`\n  ${command.name()} `));
    expect(missing.map((command) => command.name())).toEqual(['__complete']);
  });

  it.each(commands.map((command) => [nameOf(command), command] as const))(
    'is complete for %s',
    async (name, command) => {
      const words = name.split(' ');
      const isPassThrough = command.name() === 'kubectl';
      const argv = isPassThrough ? ['help', ...words] : [...words, '--help'];
      const { exitCode, stdout } = await cli(argv);
      expect(exitCode).toBe(0);
      expect(stdout).toContain('Examples:');
    },
  );

  // The options of all commands are in docs/reference/cli.md, which a test keeps current.
  it.each(['machine', 'drill run'])('has the expected layout for %s', async (name) => {
    const { stdout } = await cli([...name.split(' '), '--help']);
    await expect(stdout).toMatchFileSnapshot(`../../golden/cli/help-${name.replace(' ', '-')}.txt`);
  });

  it('is shown for the subcommand, however it is requested', async () => {
    const wanted = await cli(['drill', 'run', '--help']);
    for (const words of [
      ['drill', 'run'],
      ['drill', 'run', 'api-server-kill'],
    ])
      expect(await cli(['help', ...words])).toEqual(wanted);
    expect((await cli(['help', 'backup', 'key', 'show'])).stdout).toContain('Usage: quorate backup key show');
    expect((await cli(['help', 'drill'])).stdout).toContain('Usage: quorate drill [options]');
  });

  it('has a summary, a description and an example for every command', () => {
    for (const command of commands) {
      expect(command.summary(), command.name()).not.toBe('');
      expect(command.description().length, command.name()).toBeGreaterThan(command.summary().length / 2);
    }
  });

  it('goes to standard error for a group without a subcommand, with the usage exit code', async () => {
    const { exitCode, stdout, stderr } = await cli(['machine']);
    expect([exitCode, stdout]).toEqual([2, '']);
    expect(stderr).toContain('quorate machine kill cp1');
  });
});
