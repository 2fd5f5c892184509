import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { fieldDocs } from '../../../src/spec/schema/field.ts';
import { machine } from '../../../src/spec/schema/machine.ts';
import { type FieldNotes, fieldsWith } from '../../../src/spec/schema/notes.ts';
import { specSchema } from '../../../src/spec/schema.ts';

type Note = 'adopted' | 'rke2';

function lacking(note: Note, section: z.ZodType): readonly string[] {
  return fieldsWith(note, section).flatMap((field) => (field[note] === undefined ? [field.path.join('.')] : []));
}

describe.each<Note>(['adopted', 'rke2'])('the note %s, in the last argument of fieldDocs,', (note) => {
  it('is on every field of spec, and machines have their own', () => {
    expect(lacking(note, specSchema.omit({ machines: true }))).toEqual([]);
  });

  it('is on every field of a machine', () => {
    expect(lacking(note, machine)).toEqual([]);
  });

  it('of a section covers its fields, and that of a neighbour does not', () => {
    const notes: FieldNotes = { adopted: 'allowed', rke2: 'ignored' };
    const section = z.strictObject({ noted: fieldDocs(z.int(), '', 1, notes), bare: fieldDocs(z.int(), '', 1) });
    const root = z.strictObject({
      whole: fieldDocs(section.optional(), '', {}, notes),
      byField: fieldDocs(section.optional(), '', {}),
      list: fieldDocs(z.array(section), '', []),
    });
    expect(lacking(note, root)).toEqual(['byField.bare', 'list']);
  });
});
