// A manual edit of an object that quorate ships, and the words for it.
import { escapeControlCharacters } from '../../../core/terminal/escape.ts';
import { objectOfKey } from '../../kube/addons.ts';

export interface EditedField {
  readonly path: string;
  /** `was removed`, `is 0 instead of 2`. Never has a value that could be a secret. */
  readonly change: string;
  readonly manager?: string;
}

export interface ObjectEdit {
  /** See addonKey. */
  readonly key: string;
  /** The id of its add-on. */
  readonly addon: string;
  /** Fields that quorate sets. */
  readonly changed: readonly EditedField[];
  /** Fields that quorate does not set. They are no difference, but may explain a failure. */
  readonly added: readonly EditedField[];
  /** How the API server accepts the shipped version. `pending`: `up` applies a newer version anyway. */
  readonly method: 'apply' | 'replace' | 'recreate' | 'pending';
  /** Users are meant to edit it. */
  readonly isSeed?: true;
}

export interface ObjectEdits {
  readonly edits: readonly ObjectEdit[];
  readonly unchecked: readonly { readonly key: string; readonly why: string }[];
}

/** `configmap/coredns`, as kubectl takes it. */
export function objectName(key: string): string {
  const { kind, metadata } = objectOfKey(key);
  return `${kind.toLowerCase()}/${metadata.name}`;
}

export function describeField({ path, change, manager }: EditedField): string {
  return escapeControlCharacters(`${path} ${change}${manager === undefined ? '' : ` (by ${manager})`}`);
}

const SHOWN_FIELDS = 4;

export function describeEdit({ key, changed, added }: ObjectEdit): string {
  const { namespace } = objectOfKey(key).metadata;
  const fields = (changed.length > 0 ? changed : added).map(describeField);
  const more = fields.length > SHOWN_FIELDS ? [`and ${fields.length - SHOWN_FIELDS} more`] : [];
  const list = [...fields.slice(0, SHOWN_FIELDS), ...more].join('; ');
  return `${objectName(key)} was changed by hand${namespace === undefined ? '' : ` in ${namespace}`}: ${list}`;
}

export function restoreCommand(edits: readonly ObjectEdit[]): string {
  const kept = edits.filter(({ method }) => method !== 'pending');
  if (kept.length === 0) return 'quorate up';
  const names = new Set(kept.map(({ key }) => objectName(key)));
  const flags = kept.some(({ changed }) => changed.length === 0) ? ['--remove-added-fields'] : [];
  return ['quorate up --restore-objects', ...names, ...flags].join(' ');
}
