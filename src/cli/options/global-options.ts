// Options with the same meaning in every command.
import { type Command, Option } from 'commander';
import { parseTimeFactor } from '../../core/time/time-factor.ts';
import type { Io } from '../io.ts';
import { parseDuration } from './duration.ts';

export const DEFAULT_FILE = 'cluster.yaml';

export type OutputFormat = 'pretty' | 'plain' | 'json';

export interface GlobalOptions {
  readonly file?: string;
  readonly cluster?: string;
  readonly output: OutputFormat;
  readonly debug: boolean;
  readonly color: boolean;
  readonly yes: boolean;
  /** For the whole command, milliseconds. */
  readonly timeoutMs?: number;
  readonly timeFactor?: number;
  /** The names of confirmOption. */
  readonly confirmed?: readonly string[];
}

/** Options that only some commands take. */
export type OptionSet = 'cluster' | 'file' | 'act' | 'timeout';

/** Heading of the common options in every help. */
export const GLOBAL_GROUP = 'Global options:';

function commonOptions(): Option[] {
  return [
    new Option('-o, --output <format>', 'how to show results and progress').choices(['pretty', 'plain', 'json']),
    new Option('--debug', 'also show every command that runs, and the stack of an error'),
    new Option('--no-color', 'no colours (the same as NO_COLOR=1; FORCE_COLOR=1 forces them)'),
    new Option('--time-factor <n>', "multiply quorate's own timeouts, for slow machines").argParser((text) =>
      parseTimeFactor(text, '--time-factor'),
    ),
  ];
}

const SETS: Record<OptionSet, () => Option[]> = {
  cluster: () => [
    new Option('-f, --file <file>', 'the cluster file (default: ./cluster.yaml, else the built-in demo)').conflicts(
      'cluster',
    ),
    new Option('--cluster <name>', 'a cluster on this host, by name'),
  ],
  file: () => [new Option('-f, --file <file>', 'the cluster file (required)')],
  act: () => [new Option('-y, --yes', 'skip confirmation prompts'), timeoutOption()],
  timeout: () => [timeoutOption()],
};

function timeoutOption(): Option {
  return new Option('--timeout <duration>', 'stop after this time: 90s, 10m, 1h').argParser(parseDuration);
}

/** Without this option, hosts of another cluster are refused. */
export function wipeForeignOption(): Option {
  return new Option('--wipe-foreign <machines...>', 'delete other clusters on these machines, with their data');
}

export const CONFIRM_FLAG = '--confirm';

/** For what cannot be taken back. It may be repeated. */
export function confirmOption(
  description = 'machines that you have seen switched off, and claims whose data you give up: w1,shop/cache',
): Option {
  return new Option(`${CONFIRM_FLAG} <names>`, description).argParser((text, earlier: readonly string[] = []) => [
    ...earlier,
    ...confirmedNames(text),
  ]);
}

/** The names in one value of --confirm. */
export function confirmedNames(text: string): readonly string[] {
  return text.split(',').flatMap((name) => name.trim() || []);
}

export function addGlobalOptions(command: Command, sets: readonly OptionSet[]): Command {
  const options = [...sets.flatMap((set) => SETS[set]()), ...commonOptions()];
  for (const option of options) command.addOption(option.helpGroup(GLOBAL_GROUP));
  return command.addHelpOption(new Option('-h, --help', 'show this help').helpGroup(GLOBAL_GROUP));
}

/** Common options can be given at every level; the innermost wins. */
export function globalOptionsOf(command: Command, io: Io): GlobalOptions {
  const given: Record<string, unknown> = {};
  for (let at: Command | null = command; at; at = at.parent) {
    for (const [name, value] of Object.entries(at.opts())) {
      if (at.getOptionValueSource(name) !== 'default') given[name] ??= value;
    }
  }
  const text = (name: string) => (typeof given[name] === 'string' ? { [name]: given[name] } : {});
  return {
    ...text('file'),
    ...text('cluster'),
    output: (given.output as OutputFormat | undefined) ?? (io.stderr.isTTY ? 'pretty' : 'plain'),
    debug: given.debug === true,
    color: given.color !== false,
    yes: given.yes === true,
    ...(typeof given.timeout === 'number' ? { timeoutMs: given.timeout } : {}),
    ...(typeof given.timeFactor === 'number' ? { timeFactor: given.timeFactor } : {}),
    ...(Array.isArray(given.confirm) ? { confirmed: given.confirm } : {}),
  };
}

/** Works for command lines that cannot be parsed, too. */
export function asksForJson(argv: readonly string[]): boolean {
  const ours = argv.includes('--') ? argv.slice(0, argv.indexOf('--')) : argv;
  return ours.some((argument, at) => {
    if (argument === '-o' || argument === '--output') return argv[at + 1] === 'json';
    return argument === '-ojson' || argument === '--output=json';
  });
}
