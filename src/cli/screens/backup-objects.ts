// Draws what differs from a backup, and what comes back from it.
import { listOf } from '../../assess/report/words.ts';
import type { Unreadable } from '../../backup/objects/catalogue.ts';
import type { Differences, ObjectDifference } from '../../backup/objects/diff.ts';
import type { Readiness } from '../../backup/objects/readiness.ts';
import type { ObjectResult, ObjectsReport } from '../../backup/objects/restore.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { count } from '../../core/terminal/format.ts';
import { renderTable } from '../../core/terminal/table.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import { shellJoin } from '../../core/text.ts';

const SHOWN_FIELDS = 3;
const SHOWN_WORKLOADS = 6;

const nameOf = ({ namespace, name }: Pick<ObjectDifference, 'namespace' | 'name'>): string =>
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
  const table = renderTable<ObjectDifference>(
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

function noteOf({ action, fields, differs, note, data, error }: ObjectResult): string {
  if (error !== undefined) return error;
  if (data === 'gone') return `starts EMPTY: ${note}`;
  const [replaced, left] = action === 'keep' ? [[], fields ?? []] : [fields, []];
  const different = fieldsText([...left, ...(differs ?? [])]);
  // The note may end in a command.
  return [fieldsText(replaced), different && `differs in ${different}`, note].filter(Boolean).join('; ');
}

const otherWarnings = ({ objects, newerVolumes, unreadable }: ObjectsReport): string[] => [
  ...objects.flatMap(({ irreversible }) => irreversible?.text ?? []),
  ...newerVolumes.map(
    ({ claim, machine, keptPath }) =>
      `a volume of claim ${claim} is newer than the backup, and is not restored; copy ${keptPath} on ${machine} before it expires`,
  ),
  ...unreadable.map(unreadableText),
];

export function objectWarnings(report: ObjectsReport): string[] {
  const safe = escapeControlCharacters(report);
  const doubtful = [...safe.objects, ...safe.skipped].filter(({ isWarning }) => isWarning);
  const lineOf = (one: ObjectResult) =>
    `${one.kind} ${nameOf(one)}${one.action === 'skip' ? ' is skipped' : ''}: ${noteOf(one)}`;
  return [...doubtful.map(lineOf), ...otherWarnings(safe)];
}

function readinessLines({ readiness = [] }: ObjectsReport, theme: Theme): string[] {
  const { style, glyphs } = theme;
  const those = (wanted: Readiness['state']) => readiness.filter(({ state }) => state === wanted);
  const title = (one: Readiness) => `${one.kind} ${nameOf(one)}`;
  const [ready, late] = [those('ready').map(title), those('not-ready')];
  const asBefore = those('as-before').map((one) => `${title(one)} is not ready, as in the backup: ${one.reason}`);
  return [
    ...(ready.length > 0 ? [`${style.green(glyphs.ok)} ready: ${listOf(ready, 'and', SHOWN_WORKLOADS)}`] : []),
    ...warningLines(asBefore, theme),
    ...late.map((one) => `${style.red(glyphs.failed)} ${title(one)} is not ready: ${one.reason}`),
    ...(late.length > 0 ? ['  to wait again, run the same command'] : []),
  ];
}

export function renderObjects(report: ObjectsReport, theme: Theme): string {
  const safe = escapeControlCharacters(report);
  const { objects, skipped, archive, takenAt, dryRun } = safe;
  const { style, glyphs } = theme;
  const shown = [...objects, ...skipped].filter((one) => one.action !== 'keep' || noteOf(one) !== '');
  const failed = objects.filter(({ error }) => error !== undefined).length;
  const kept = objects.filter(({ action, error }) => action === 'keep' && error === undefined);
  const written = objects.length - kept.length - failed;
  const paint = (text: string, { error, data, isWarning }: ObjectResult) =>
    error || data === 'gone' ? style.red(text) : isWarning ? style.yellow(text) : text;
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
    ...warningLines(otherWarnings(safe), theme),
    dryRun ? `would restore ${total}` : `${sign} restored ${total}`,
    ...(objects.some(({ action }) => action === 'create')
      ? ['  created objects have a new UID and status, and no rollout history']
      : []),
    ...(failed > 0 ? [`  ${failed} failed: fix the cause, then run the same command again`] : []),
    ...(kept.some(({ fields }) => fields) ? ['  to replace those that differ, add --overwrite'] : []),
    ...readinessLines(safe, theme),
  ].join('\n');
}
