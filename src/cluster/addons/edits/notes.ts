// What `plan`, `health` and `diagnose` say of edited objects, whether a check fails or not.
import { groupBy } from '../../../core/group-by.ts';
import { abbreviateNames } from '../../../core/text.ts';
import type { Note } from '../../findings/notes.ts';
import type { Observation } from '../../observed.ts';
import { describeEdit, type ObjectEdit, objectName, restoreCommand } from './edit.ts';

const more = 'docs/runbooks/changed-by-hand.md';

export function editNotes({ inspection }: Observation): readonly Note[] {
  const error = inspection?.errors?.edits;
  if (error !== undefined) return [uncheckedNote('objects', error)];
  const { edits = [], unchecked = [] } = inspection?.edits ?? {};
  return [
    ...edits.filter(({ changed }) => changed.length > 0).map(editNote),
    ...[...groupBy(unchecked, ({ why }) => why)].map(([why, objects]) =>
      uncheckedNote(abbreviateNames(objects.map(({ key }) => objectName(key))), why),
    ),
  ];
}

function editNote(edit: ObjectEdit): Note {
  const note = { id: 'object-edited', text: describeEdit(edit), more } as const;
  if (edit.method !== 'pending') return { ...note, fix: restoreCommand([edit]) };
  return { ...note, text: `${note.text}; quorate up overwrites the edit with a new version of the object` };
}

function uncheckedNote(what: string, why: string): Note {
  return { id: 'objects-unchecked', text: `cannot check ${what} for edits: ${why}`, more };
}
