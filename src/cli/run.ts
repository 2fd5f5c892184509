import { type Command, CommanderError } from 'commander';
import type { CommandRuntime } from './command.ts';
import { reportError } from './error-report.ts';
import type { Io } from './io.ts';
import { asksForJson } from './options/global-options.ts';
import { buildProgram } from './program.ts';
import { overview } from './screens/overview.ts';
import { calledCommands, refuseUnknownArguments, usageError } from './usage.ts';
import { requireNode } from './version.ts';

/** Commander throws these error codes after it has shown help or the version. */
const SHOWN = ['commander.helpDisplayed', 'commander.version'];

/** Runs one command line, without node and script, and returns the exit code. Never throws. */
export async function run(argv: readonly string[], io: Io): Promise<number> {
  const frame: CommandRuntime = { io, argv, exitCode: 0 };
  let program: Command | undefined;
  try {
    requireNode(process.version);
    program = await buildProgram(frame, argv);
    if (await showsOverview(program, argv, io)) {
      io.stdout.write(overview(program));
      return 0;
    }
    await program.parseAsync([...argv], { from: 'user' });
    return frame.exitCode;
  } catch (error) {
    if (error instanceof CommanderError && SHOWN.includes(error.code)) return 0;
    // `quorate machine` alone is an error, and its help goes to standard error.
    if (error instanceof CommanderError && error.code === 'commander.help') return error.exitCode === 0 ? 0 : 2;
    return reportError(io, program && error instanceof CommanderError ? usageError(error, program, argv) : error, {
      output: asksForJson(argv) ? 'json' : 'plain',
      debug: argv.includes('--debug'),
      color: !argv.includes('--no-color'),
    });
  }
}

/**
 * Throws when help is asked for with words that name no command. Also runs `help`, because commander shows the help
 * of drill for `help drill run`.
 */
async function showsOverview(program: Command, argv: readonly string[], io: Io): Promise<boolean> {
  if (argv.length === 0) return true;
  const at = helpCommandAt(program, argv);
  const end = argv.indexOf('--');
  const ours = end < 0 ? argv : argv.slice(0, end);
  if (at === undefined && !ours.some(isHelpFlag)) return false;
  const words = ours.filter((word, index) => index !== at && !isHelpFlag(word));
  if (words.join(' ') === '--all') program.help();
  const discard = { write: () => {} };
  const frame: CommandRuntime = { io: { ...io, stdout: discard, stderr: discard }, exitCode: 0 };
  refuseUnknownArguments(await buildProgram(frame, argv), words);
  const called = calledCommands(program, words).at(-1);
  if (at !== undefined) called?.help();
  return called === undefined;
}

function isHelpFlag(word: string): boolean {
  return word === '--help' || word === '-h';
}

/** The position of `help` as a command: first, or after a group (`etcd help members`). */
function helpCommandAt(program: Command, argv: readonly string[]): number | undefined {
  let group: Command | undefined = program;
  for (const [index, word] of argv.entries()) {
    if (group.commands.length === 0) return undefined;
    if (word === 'help') return index;
    group = group.commands.find((command) => command.name() === word);
    if (!group) return undefined;
  }
  return undefined;
}
