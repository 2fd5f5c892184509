// Draws what differs from a backup, and what comes back from it.
import type { Unreadable } from '../../backup/objects/catalogue.ts';
import type { Difference, Differences } from '../../backup/objects/diff.ts';
import type { ObjectResult, ObjectsReport } from '../../backup/objects/restore.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { count } from '../../core/terminal/format.ts';
import { renderTable } from '../../core/terminal/table.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import { shellJoin } from '../../core/text.ts';

const SHOWN_FIELDS = 3;

const nameOf = ({ namespace, name }: Pick<Difference, 'namespace' | 'name'>): string =>
  namespace ? `${namespace}/${name}` : name;

function fieldsText(fields: readonly string[] = []): string {
  const more = fields.length > SHOWN_FIELDS ? ` and ${fields.length - SHOWN_FIELDS} more` : '';
  return fields.slice(0, SHOWN_FIELDS).join(', ') + more;
}

export const unreadableText = ({ kind, reason }: Unreadable): string => `${kind} could not be read: ${reason}`;

const warningLines = (texts: readonly string[], { style, glyphs }: Theme): string[] =>
  texts.map((text) => style.yellow(`${glyphs.warning} ${text}`));

export function renderDifferences(
  report: Differences & { readonly archive: string; readonly takenAt: string },
  theme: Theme,
): string {
  const { differences, unreadable, archive, takenAt } = escapeControlCharacters(report);
  const { red, yellow, green } = theme.style;
  const paints = { deleted: red, changed: yellow, created: green };
  const totals = Object.keys(paints).map(
    (word) => `${differences.filter(({ change }) => change === word).length} ${word}`,
  );
  const deleted = differences.filter(({ change }) => change === 'deleted');
  const lost = deleted.find(({ kind }) => kind === 'Namespace') ?? deleted[0];
  const which =
    lost?.kind === 'Namespace'
      ? ['-n', lost.name]
      : [...(lost?.namespace ? ['-n', lost.namespace] : []), `${lost?.resource}/${lost?.name}`];
  const table = renderTable<Difference>(
    [
      { header: 'CHANGE', value: ({ change }) => change, paint: (text, { change }) => paints[change](text) },
      { header: 'KIND', value: ({ kind }) => kind },
      { header: 'NAME', value: nameOf },
      { header: 'FIELDS', value: ({ fields }) => fieldsText(fields) },
    ],
    differences,
    theme,
  );
  return [
    ...(differences.length > 0 ? [table, ''] : []),
    ...warningLines(unreadable.map(unreadableText), theme),
    `since ${takenAt}: ${totals.join(', ')}`,
    ...(lost ? [`to get one back: ${shellJoin(['quorate', 'backup', 'restore', archive, ...which])}`] : []),
  ].join('\n');
}

function noteOf({ action, fields, note, data, error }: ObjectResult): string {
  if (error !== undefined) return error;
  if (data === 'gone') return `starts EMPTY: ${note}`;
  return note ?? (fields ? `${action === 'keep' ? 'differs in ' : ''}${fieldsText(fields)}` : '');
}

export function objectWarnings(report: ObjectsReport): string[] {
  const { objects, unreadable } = escapeControlCharacters(report);
  const doubtful = objects.filter(({ data, note, action, lostAddress }) =>
    data ? data !== 'survived' : note && (action === 'keep' || lostAddress !== undefined),
  );
  return [...doubtful.map((one) => `${one.kind} ${nameOf(one)}: ${noteOf(one)}`), ...unreadable.map(unreadableText)];
}

export function renderObjects(report: ObjectsReport, theme: Theme): string {
  const { objects, unreadable, archive, takenAt, dryRun } = escapeControlCharacters(report);
  const { style, glyphs } = theme;
  const shown = objects.filter(({ action, fields, note }) => action !== 'keep' || fields || note);
  const failed = objects.filter(({ error }) => error !== undefined).length;
  const kept = objects.filter(({ action }) => action === 'keep');
  const written = objects.length - kept.length - failed;
  const paint = (text: string, { error, data }: ObjectResult) => (error || data === 'gone' ? style.red(text) : text);
  const table = renderTable<ObjectResult>(
    [
      { header: 'ACTION', value: ({ action, error }) => (error ? 'failed' : action), paint },
      { header: 'KIND', value: ({ kind }) => kind },
      { header: 'NAME', value: nameOf },
      { header: 'NOTE', value: noteOf, paint },
    ],
    shown,
    theme,
  );
  const sign = failed > 0 ? style.red(glyphs.failed) : style.green(glyphs.ok);
  const total = `${count(written, 'object')} from ${archive} (${takenAt})${kept.length > 0 ? `, and ${dryRun ? 'keep' : 'kept'} ${kept.length} in the cluster` : ''}`;
  return [
    ...(shown.length > 0 ? [table, ''] : []),
    ...warningLines(unreadable.map(unreadableText), theme),
    dryRun ? `would restore ${total}` : `${sign} restored ${total}`,
    ...(failed > 0 ? [`  ${failed} failed: fix the cause, then run the same command again`] : []),
    ...(kept.some(({ fields }) => fields) ? ['  to replace those that differ, add --overwrite'] : []),
  ].join('\n');
}
