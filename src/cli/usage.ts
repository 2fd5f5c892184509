// Errors in the command line, with the command that was probably meant.
import { type Command, CommanderError } from 'commander';
import { QuorateError } from '../core/errors.ts';

/** With more candidates than this, `--help` has a better list. */
const MAX_CANDIDATES = 3;
/** What other tools call our commands. */
const SYNONYMS: ReadonlyMap<string, string> = new Map([
  ['backups', 'backup'],
  ['destroy', 'down'],
  ['ssh', 'shell'],
]);

/** Thrown instead of running the command. */
class Understood extends Error {}

/**
 * Throws commander's error for an unknown command or option. With `--help` commander ignores both. `program` must be
 * new, and without output.
 */
export function refuseUnknownArguments(program: Command, words: readonly string[]): void {
  program.hook('preAction', () => {
    throw new Understood();
  });
  try {
    program.parse([...words], { from: 'user' });
  } catch (error) {
    const isUnknown = error instanceof CommanderError && /^commander\.unknown(Command|Option)$/.test(error.code);
    if (isUnknown) throw error;
  }
}

/** Commander's error as a QuorateError, with a command to type as the hint. */
export function usageError(error: CommanderError, program: Command, argv: readonly string[]): QuorateError {
  const [, message = error.message, suggestion = ''] =
    /^(?:error: )?([^\n]*)(?:\n\((.*)\))?/s.exec(error.message) ?? [];
  const called = [program, ...calledCommands(program, argv)];
  const hint =
    meantFile(error, called, argv) ?? meantPlan(error, called, argv) ?? meantWord(error, called, message, suggestion);
  return new QuorateError('USAGE', message, { cause: error, hint: hint ?? `see ${lineOf(called)} --help` });
}

/** The commands that `argv` names, from the outermost to the innermost. */
export function calledCommands(program: Command, argv: readonly string[]): readonly Command[] {
  const found: Command[] = [];
  for (const word of argv) {
    const { commands } = found.at(-1) ?? program;
    const child = commands.find((candidate) => candidate.name() === word || candidate.aliases().includes(word));
    if (child) found.push(child);
  }
  return found;
}

/** For `quorate up prod.yaml`, which other tools accept. */
function meantFile({ code }: CommanderError, called: readonly Command[], argv: readonly string[]): string | undefined {
  const file = argv.find((word) => /\.ya?ml$/.test(word));
  const takesFile = called.at(-1)?.options.some(({ long }) => long === '--file');
  if (code !== 'commander.excessArguments' || file === undefined || !takesFile) return undefined;
  return `did you mean: ${lineOf(called)} -f ${file}`;
}

/** For Terraform's `plan -out FILE` and `apply FILE`. */
function meantPlan({ code }: CommanderError, called: readonly Command[], argv: readonly string[]): string | undefined {
  const takes = (flag: string) => called.at(-1)?.options.some(({ long }) => long === flag);
  if (takes('--out') && argv.some((word) => /^-out(=|$)/.test(word)))
    return `did you mean: ${lineOf(called)} --out FILE`;
  const file = argv.find((word) => /\.json$|.plan$/.test(word) && !word.startsWith('-'));
  if (code !== 'commander.excessArguments' || file === undefined || !takes('--plan')) return undefined;
  return `did you mean: ${lineOf(called)} --plan ${file}`;
}

/** A command of that name in another group (`quorate kill`), else one with a similar name. */
function meantWord(
  { code }: CommanderError,
  called: readonly Command[],
  message: string,
  suggestion: string,
): string | undefined {
  const similar = suggestion.replace(/^Did you mean (one of )?|\?$/g, '').split(', ');
  if (code !== 'commander.unknownCommand') return suggestion === '' ? undefined : meant(similar);
  const [, word = ''] = /'(.*)'/.exec(message) ?? [];
  const elsewhere = called[0] ? linesOf(called[0], SYNONYMS.get(word) ?? word) : [];
  if (elsewhere.length > 0 && elsewhere.length <= MAX_CANDIDATES) return meant(elsewhere);
  return suggestion === '' ? undefined : meant(similar.map((name) => `${lineOf(called)} ${name}`));
}

function meant(candidates: readonly string[]): string {
  return `did you mean: ${candidates.join(', or: ')}`;
}

function linesOf(command: Command, name: string, above: readonly Command[] = []): readonly string[] {
  const path = [...above, command];
  const here = command.name() === name ? [lineOf(path)] : [];
  return [...here, ...command.commands.flatMap((child) => linesOf(child, name, path))];
}

function lineOf(commands: readonly Command[]): string {
  return commands.map((command) => command.name()).join(' ');
}
