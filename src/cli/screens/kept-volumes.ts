// The screens of `quorate volume`.
import type { MachineProblem } from '../../change/volumes/copies.ts';
import { RECOVER_COMMAND } from '../../change/volumes/newest.ts';
import type { Recovery } from '../../change/volumes/recover.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { age, bytes, count } from '../../core/terminal/format.ts';
import { renderTable } from '../../core/terminal/table.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import type { KeptList, MovingCopy, PurgeReport } from '../operations/kept-volumes.ts';

export function renderKeptTable(volumes: KeptList['volumes'], theme: Theme, nowMs = Date.now()): string {
  const span = (ms: number): string => age(Math.max(0, ms));
  return renderTable<KeptList['volumes'][number]>(
    [
      { header: 'CLAIM', value: ({ claim, movedTo }) => (movedTo ? `${claim} (moved to ${movedTo})` : claim) },
      { header: 'MACHINE', value: ({ machine }) => machine },
      { header: 'SIZE', value: (kept) => (kept.bytes === undefined ? 'unknown' : bytes(kept.bytes)) },
      { header: 'DELETED', value: ({ deletedAt }) => `${span(nowMs - Date.parse(deletedAt))} ago` },
      { header: 'EXPIRES', value: ({ expiresAt: at }) => (at ? `in ${span(Date.parse(at) - nowMs)}` : 'never') },
      { header: 'VOLUME', value: ({ volume }) => volume },
    ],
    escapeControlCharacters(volumes),
    theme,
  );
}

export function renderKeptList({ volumes, moving, keepDeleted, problems }: KeptList, theme: Theme): string {
  const where = problems.length === 0 ? '' : ' on the reachable nodes';
  const none = `no deleted volumes are kept${where}${keepDeleted ? '' : '; cluster.yaml has no storage.keepDeleted'}`;
  const table = volumes.length === 0 ? none : renderKeptTable(volumes, theme);
  return [table, ...movingLines(moving), ...problemLines(problems, theme)].join('\n');
}

function movingLines(moving: readonly MovingCopy[]): readonly string[] {
  if (moving.length === 0) return [];
  const lines = escapeControlCharacters(moving).map(({ claim, machine, state, directory, movedTo }) => {
    const aside =
      movedTo === undefined ? 'the data that its move has set aside' : `its data from before the move to ${movedTo}`;
    return `  ${claim}: ${machine} has ${state === 'partial' ? 'a partial copy' : aside}, in ${directory}`;
  });
  return ['', `unfinished moves; if no command is running, end them with: ${RECOVER_COMMAND}`, ...lines];
}

export function renderRecovery({ volumes, problems }: Recovery, theme: Theme): string {
  const { style, glyphs } = theme;
  const lines = volumes.map(({ result, text }) =>
    result === 'waiting' || result === 'gone'
      ? `${style.yellow(glyphs.warning)} ${text}`
      : `${style.green(glyphs.ok)} ${text}`,
  );
  const none = `every local volume${problems.length === 0 ? '' : ' on the reachable nodes'} is in its place`;
  return [...(lines.length === 0 ? [none] : lines), ...problemLines(problems, theme)].join('\n');
}

export function renderPurge({ purged, problems }: PurgeReport, theme: Theme): string {
  return [`purged ${count(purged.length, 'volume')}`, ...problemLines(problems, theme)].join('\n');
}

function problemLines(problems: readonly MachineProblem[], { style, glyphs }: Theme): readonly string[] {
  return escapeControlCharacters(problems).map(
    (one) => `${style.yellow(glyphs.warning)} ${one.machine}: ${one.problem}`,
  );
}
