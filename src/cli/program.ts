import { Command, Help, type Option } from 'commander';
import { type CommandRuntime, makeCommand } from './command.ts';
import { completeCommand } from './commands/complete.ts';
import { COMMANDS } from './commands/index.ts';
import { addGlobalOptions, GLOBAL_GROUP } from './options/global-options.ts';
import { VERSION } from './version.ts';

const ABOUT =
  'Builds and operates highly available Kubernetes clusters from one cluster.yaml, on this host or on your own hosts over SSH. Also breaks them on purpose, and reports what clients would notice.';

/**
 * The program with all of its commands. Only those that `words` name can run and know their options; the others are
 * there for lists and suggestions.
 */
export async function buildProgram(frame: CommandRuntime, words: readonly string[] | 'all'): Promise<Command> {
  const program = new Command('quorate')
    .description(ABOUT)
    .version(VERSION, '-V, --version', 'show the version')
    .addHelpCommand(helpCommand())
    .configureHelp({ groupItems, subcommandTerm: (command) => command.name() })
    .enablePositionalOptions()
    .exitOverride()
    .configureOutput({
      writeOut: (text) => frame.io.stdout.write(text),
      writeErr: (text) => frame.io.stderr.write(text),
      // Errors are reported in one place, by reportError.
      outputError: () => {},
      getOutHelpWidth: () => Math.min(100, frame.io.stdout.columns ?? 100),
      getErrHelpWidth: () => Math.min(100, frame.io.stderr.columns ?? 100),
      getOutHasColors: () => false,
      getErrHasColors: () => false,
    });
  addGlobalOptions(program, ['cluster']);
  for (const [heading, nodes] of Object.entries(COMMANDS)) {
    for (const node of nodes) program.addCommand((await makeCommand(frame, node, words)).helpGroup(heading));
  }
  program.addCommand(completeCommand(frame), { hidden: true });
  inheritSettings(program);
  return program;
}

function helpCommand(): Command {
  return new Command('help')
    .argument('[command...]')
    .description('show the help of a command')
    .helpGroup('Quorate itself:');
}

/** Commander's option groups, with the global options last: readers look for the command's own options. */
function groupItems<T extends Command | Option>(
  this: Help,
  all: T[],
  shown: T[],
  of: (item: T) => string,
): Map<string, T[]> {
  const groups = Help.prototype.groupItems.call(this, all, shown, of as never) as Map<string, T[]>;
  const common = groups.get(GLOBAL_GROUP);
  if (common && groups.delete(GLOBAL_GROUP)) groups.set(GLOBAL_GROUP, common);
  return groups;
}

/** Commander copies settings only into commands that it makes itself. */
function inheritSettings(parent: Command): void {
  for (const child of parent.commands) {
    child.copyInheritedSettings(parent);
    inheritSettings(child);
  }
}
