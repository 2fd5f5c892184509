// What the fields of cluster.yaml share: a description, an example, notes, and errors that name the right form.
import * as z from 'zod';
import { DUAL_STACK_PATTERN } from '../network/cidr.ts';
import * as syntax from '../syntax.ts';
import { type FieldNotes, withNotes } from './notes.ts';

/** Declares a field. The resolved specification and the export get it as it is, unless resolve.ts converts it. */
export function fieldDocs<T extends z.ZodType>(
  schema: T,
  description: string,
  example: unknown,
  notes: FieldNotes = {},
): T {
  return withNotes(schema.meta({ description, examples: [example] }) as T, notes);
}

export const text = () => z.string().min(1);
export const patternString = (pattern: RegExp, error: string) => z.string().regex(pattern, { error });

export const label = () =>
  patternString(
    syntax.LABEL_NAME,
    'is not a valid name: lower-case letters, digits and -, at most 63 characters (RFC 1123 label)',
  );
export const labelValue = (what: string) =>
  patternString(syntax.LABEL_VALUE, `is not a valid ${what}: at most 63 letters, digits, -, _ and .`);
export const cidr = () =>
  patternString(
    DUAL_STACK_PATTERN,
    'is not an IPv4 network (address/prefix length), or one with a comma and an IPv6 network',
  );

const NOT_AN_OPTION = 'is not a text, a whole number, true or false';

/** Options that are passed on to another program. */
export const optionMap = () =>
  z.record(z.string(), z.union([z.string(), z.int(NOT_AN_OPTION), z.boolean()], NOT_AN_OPTION));
