import { PassThrough } from 'node:stream';
import type { Command } from 'commander';
import type { CommandRuntime } from '../../src/cli/command.ts';
import type { Io } from '../../src/cli/io.ts';
import { buildProgram } from '../../src/cli/program.ts';
import { code, fence, page, table } from './markdown.ts';

const WIDTH = 100;
const EVERYWHERE = ['--output', '--debug', '--no-color', '--time-factor', '--help'];
const SHARED = [
  ...['--file', '--cluster', '--timeout', '--yes'],
  ...['--bundle', '--bundle-key', '--identity', '--passphrase-file', '--on', '--wipe-foreign'],
  ...['--arch', '--with-monitoring', '--with-cilium', '--with-tests', '--fips'],
];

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
  const below = (command: Command, path: string): Help[] => [
    ...(isOnlyGroup(command)
      ? []
      : [{ path, text: helpOf(command).replace(COMMAND_DESCRIPTION, (text) => summarize(command, text)) }]),
    ...command.commands.flatMap((child) => below(child, `${path} ${child.name()}`)),
  ];
  const helps = program
    .createHelp()
    .visibleCommands(program)
    .filter((command) => command.name() !== 'help')
    .flatMap((command) => below(command, `quorate ${command.name()}`));
  const options = helps.flatMap(({ text }) => optionsIn(text));
  const shared = SHARED.map((flag) => commonest(options.filter((option) => flagOf(option) === flag)));
  const global = optionsIn(helpOf(program)).filter((option) => EVERYWHERE.includes(flagOf(option)));
  const rows = (list: readonly string[]) =>
    table(
      ['option', 'meaning'],
      list.map((option) => option.split(GAP)).map(([flags = '', meaning = '']) => [code(flags), meaning]),
    );
  return page(
    'Command line',
    'This page lists each command with its options and exit codes. Read `quorate COMMAND --help` before you use one: it has the full description, with arguments, limits and examples. Results go to standard output, progress and errors to standard error. See also: [exit codes](errors.md), [JSON output](json-output.md).',
    [
      '## Global options',
      'Every command but `kubectl` and `hubble observe` takes these options:',
      rows(global),
      'A command takes these options if its usage line names them:',
      rows(shared),
      '## quorate',
      fence(helpOf(program).replace(/^Global options:\n(?:.+\n)+\n/m, ''), 'text'),
      ...withoutRepeats(helps.map(({ path, text }) => ({ path, text: ownPart(text, global, shared) }))).flatMap(
        ({ path, text }) => [`## ${path}`, fence(text, 'text')],
      ),
    ],
  );
}

interface Help {
  readonly path: string;
  readonly text: string;
}

/** The list of commands has its summary, and its subcommands have their own sections. */
function isOnlyGroup({ parent, commands, options, registeredArguments }: Command): boolean {
  const isGlobal = ({ long = '' }) => EVERYWHERE.includes(long);
  return !parent?.parent && commands.length > 0 && registeredArguments.length === 0 && options.every(isGlobal);
}

const COMMAND_DESCRIPTION = /(?<=^Usage: .*\n\n)\S.*(?:\n.+)*/;

/** The command's summary, and the sentences of its description that scripts need. */
function summarize(command: Command, description: string): string {
  const sentences = description.replaceAll('\n', ' ').split(/(?<=\.) (?=[A-Z-])/);
  const exitCodes = sentences.filter((sentence) => /\bexit(?: codes?|s with)\b/i.test(sentence));
  const summary = `${command.summary().replace(/^./, (first) => first.toUpperCase())}.`;
  return command.createHelp().boxWrap([summary, ...exitCodes].join(' '), WIDTH);
}

/** An option in a help text, with the lines that continue it. */
const OPTION = /^ {2}-.*\n(?: {6,}\S.*\n)*/gm;
const OPTION_LIST = /^(?:Global options|Options):\n(?:.+\n)+\n?/gm;
/** Between an option's flags and its description. */
const GAP = / {2,}/;

/** Without the padding, which depends on the other options of the command. */
const unpadded = (option: string) => option.trim().replace(/\n +/g, ' ').replace(GAP, '  ');
const flagOf = (option: string) => /--[\w-]+/.exec(option)?.[0] ?? '';

function optionsIn(help: string): readonly string[] {
  return (help.match(OPTION_LIST) ?? []).flatMap((list) => list.match(OPTION) ?? []).map(unpadded);
}

function commonest(options: readonly string[]): string {
  const count = (option: string) => options.filter((other) => other === option).length;
  const [first] = [...options].sort((a, b) => count(b) - count(a));
  if (first === undefined) throw new Error('no command has one of the shared options');
  return first;
}

/** Shorter texts are easier to read again than to look up. */
const LONG_TEXT = 80;
/** The description of an option. */
const DESCRIPTION = /(?<=^ {2}\S+(?: \S+)* {2,})\S.*(?:\n {6,}\S.*)*/gm;

/** A long description stands at the first command that has it. */
function withoutRepeats(helps: readonly Help[]): readonly Help[] {
  const firstWith = new Map<string, string>();
  return helps.map(({ path, text }) => ({
    path,
    text: text.replace(DESCRIPTION, (description) => {
      const key = description.replace(/\s+/g, ' ');
      const first = firstWith.get(key) ?? path;
      firstWith.set(key, first);
      return first === path || key.length < LONG_TEXT ? description : `as for ${first}`;
    }),
  }));
}

/**
 * A help text without its arguments and examples, the options of the tables, and its subcommands, which have sections.
 * An option stays if this command describes it differently.
 */
function ownPart(help: string, global: readonly string[], shared: readonly string[]): string {
  const options = optionsIn(help);
  const named = shared.filter((option) => options.includes(option)).map((option) => ` [${/^[\w-]+/.exec(option)}]`);
  const isInTable = (option: string) => [...global, ...shared].includes(unpadded(option));
  const own = (list: string) => list.replace(OPTION, (option) => (isInTable(option) ? '' : option));
  return help
    .replace(OPTION_LIST, (list) => (/^ {2}-/m.test(own(list)) ? own(list) : ''))
    .replace(/^(?:Arguments|Commands|Quorate itself|Examples):\n(?:.+\n)+\n?/gm, '')
    .replace(' [options]', `${named.join('')}${options.every(isInTable) ? '' : ' [options]'}`);
}
