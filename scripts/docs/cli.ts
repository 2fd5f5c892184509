import { PassThrough } from 'node:stream';
import type { Command } from 'commander';
import { ALIAS_OF, type CommandRuntime } from '../../src/cli/command.ts';
import type { Io } from '../../src/cli/io.ts';
import { buildProgram } from '../../src/cli/program.ts';
import { fence, page } from './markdown.ts';

const WIDTH = 100;

export async function renderCliPage(): Promise<string> {
  const written: string[] = [];
  const stream = { write: (text: string) => written.push(text), columns: WIDTH };
  const io: Io = { stdin: new PassThrough(), stdout: stream, stderr: stream, env: {} };
  const frame: CommandRuntime = { io, exitCode: 0 };
  const program = await buildProgram(frame, 'all');
  const helpOf = (command: Command) => {
    written.length = 0;
    command.outputHelp();
    return written.join('');
  };
  const sections = (command: Command, path: string): string[] => [
    `## ${path}`,
    fence(helpOf(command), 'text'),
    ...command.commands
      .filter((child) => !child.summary().startsWith(ALIAS_OF))
      .flatMap((child) => sections(child, `${path} ${child.name()}`)),
  ];
  const shown = program
    .createHelp()
    .visibleCommands(program)
    .filter((command) => command.name() !== 'help');
  return page(
    'Command line',
    'The help text of every command. Results go to standard output, progress and errors to standard error. See also: [exit codes](errors.md), [JSON output](json-output.md).',
    [
      '## quorate',
      fence(helpOf(program), 'text'),
      ...shown.flatMap((command) => sections(command, `quorate ${command.name()}`)),
    ],
  );
}
