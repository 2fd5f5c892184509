// The name of an exercise on the command line.
import { Argument, Help } from 'commander';
import type { Theme } from '../../../core/terminal/theme.ts';
import type { Exercise } from '../../../lab/exercise.ts';
import { EXERCISES } from '../../../lab/exercises/index.ts';

const NAMES = EXERCISES.map(({ name }) => name);

export const EXERCISE_ARGUMENT = new Argument('<lab>', 'an exercise, as shown by quorate lab list').choices(NAMES);
export const STARTED_LAB_ARGUMENT = new Argument('[lab]', "the lab's name; optional if only one lab exists").choices(
  NAMES,
);

/** `name` was already validated against the argument's choices. */
export function exerciseNamed(name: string | undefined): Exercise | undefined {
  return EXERCISES.find((exercise) => exercise.name === name);
}

const MAX_WIDTH = 100;

/** Wraps long lines of prose. */
export function wrap(text: string, { width }: Theme, indent = ''): string {
  const lines = new Help().boxWrap(text, Math.min(MAX_WIDTH, width) - indent.length);
  return lines.replace(/^(?=.)/gm, indent);
}
