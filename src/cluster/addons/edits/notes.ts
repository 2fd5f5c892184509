// What `plan`, `health` and `diagnose` say of edited objects, whether a check fails or not.
import { abbreviateNames } from '../../../core/text.ts';
import type { Finding } from '../../findings/finding.ts';
import type { Observation } from '../../observed.ts';
import { describeEdit, type ObjectEdit, objectName, restoreCommand } from './edit.ts';

const more = 'docs/runbooks/changed-by-hand.md';

export function editNotes({ inspection }: Observation): readonly Finding[] {
  const error = inspection?.errors?.edits;
  if (error !== undefined) return [uncheckedNote('objects', error)];
  const { edits = [], unchecked = [] } = inspection?.edits ?? {};
  return [
    ...edits.filter(({ changed }) => changed.length > 0).map(editNote),
    ...[...Map.groupBy(unchecked, ({ why }) => why)].map(([why, objects]) =>
      uncheckedNote(abbreviateNames(objects.map(({ key }) => objectName(key))), why),
    ),
  ];
}

/** Additions fail no check, so only `plan` names them. `kubectl rollout restart` adds an annotation. */
export function addedFieldNotes({ inspection }: Observation): readonly Finding[] {
  return (inspection?.edits?.edits ?? []).flatMap((edit) => {
    const added = edit.added.filter(({ path }) => !/(^|\.)metadata\.(annotations|labels)\b/.test(path));
    return edit.changed.length > 0 || edit.isSeed || added.length === 0 ? [] : editNote({ ...edit, added });
  });
}

function editNote(edit: ObjectEdit): Finding {
  const note = { id: 'object-edited', severity: 'note', title: describeEdit(edit), more } as const;
  if (edit.method !== 'pending') return { ...note, command: restoreCommand([edit]) };
  return { ...note, title: `${note.title}; quorate up overwrites the edit with a new version of the object` };
}

function uncheckedNote(what: string, why: string): Finding {
  return { id: 'objects-unchecked', severity: 'note', title: `cannot check ${what} for edits: ${why}`, more };
}
