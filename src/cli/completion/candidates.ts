// What can come next on a command line, read from the program itself.
import type { Argument, Command, Option } from 'commander';

export interface Candidate {
  readonly word: string;
  readonly help: string;
}

/** What to look up, by the name of an argument. */
const LOOKED_UP = {
  artifact: 'artifacts',
  context: 'contexts',
  host: 'hosts',
  machine: 'machines',
  node: 'nodes',
  namespace: 'namespaces',
  person: 'people',
  role: 'roles',
  run: 'runs',
  scenario: 'scenarios',
  service: 'services',
  'drill-run': 'drill-runs',
  version: 'releases',
} as const;

export interface Completion {
  readonly words: readonly Candidate[];
  /** What the caller has to look up. */
  readonly wants?: 'files' | (typeof LOOKED_UP)[keyof typeof LOOKED_UP];
}

const NOTHING: Completion = { words: [] };

/** `before`: the complete words after `quorate`. `current`: the word that is being typed. */
export function completionsFor(program: Command, before: readonly string[], current: string): Completion {
  let command = program;
  let position = 0;
  for (let at = 0; at < before.length; at += 1) {
    const word = before[at] ?? '';
    if (word === '--') return NOTHING;
    if (word.startsWith('-')) {
      const option = findOption(command, word);
      if (!takesNextWord(option, word)) continue;
      at += 1;
      if (at === before.length) return starting(optionValues(option), current);
      continue;
    }
    const child = command.commands.find((candidate) => candidate.name() === word || candidate.aliases().includes(word));
    if (child) {
      command = child;
      position = 0;
    } else {
      // What follows belongs to that command.
      if (command.registeredArguments[position]?.name() === 'command' && command.name() !== 'help') return NOTHING;
      position += 1;
    }
  }
  if (current.startsWith('-')) return starting({ words: optionWords(command) }, current);
  return starting(operandsOf(command, position), current);
}

function takesNextWord(option: Option | undefined, word: string): option is Option {
  return option !== undefined && (option.required || option.optional) && !word.includes('=');
}

function findOption(command: Command, word: string): Option | undefined {
  return command.options.find((option) => option.short === word || option.long === word);
}

function optionWords(command: Command): Candidate[] {
  return visibleOptions(command).flatMap((option) =>
    option.long ? [{ word: option.long, help: option.description }] : [],
  );
}

function visibleOptions(command: Command): readonly Option[] {
  return command.createHelp().visibleOptions(command);
}

function optionValues(option: Option): Completion {
  if (option.argChoices) return { words: option.argChoices.map((word) => ({ word, help: '' })) };
  const value = (option.flags.split(/[<[]/)[1] ?? '').replace(/\W+$/, '');
  return lookedUp(value) ?? (/file|dir|path/i.test(value) ? { words: [], wants: 'files' } : NOTHING);
}

function operandsOf(command: Command, position: number): Completion {
  if (command.commands.length > 0) {
    const children = command.createHelp().visibleCommands(command);
    return { words: children.map((child) => ({ word: child.name(), help: child.summary() || child.description() })) };
  }
  const argument = command.registeredArguments[position] ?? variadicOf(command.registeredArguments);
  if (!argument) return NOTHING;
  if (argument.argChoices) return { words: argument.argChoices.map((word) => ({ word, help: '' })) };
  const files: Completion = /file|dir|path/.test(argument.name()) ? { words: [], wants: 'files' } : NOTHING;
  return lookedUp(argument.name()) ?? files;
}

function lookedUp(name: string): Completion | undefined {
  const noun = name.replace(/s$/, '');
  return noun in LOOKED_UP ? { words: [], wants: LOOKED_UP[noun as keyof typeof LOOKED_UP] } : undefined;
}

function variadicOf(declared: readonly Argument[]): Argument | undefined {
  return declared.find((argument) => argument.variadic);
}

function starting(completion: Completion, current: string): Completion {
  return { ...completion, words: completion.words.filter(({ word }) => word.startsWith(current)) };
}
