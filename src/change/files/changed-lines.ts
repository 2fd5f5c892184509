// Which lines a change adds and removes, without secrets.

import { isUtf8 } from 'node:buffer';
import { diffArrays } from 'diff';
import type { Context } from '../../core/context.ts';
import { hideSecrets } from '../../core/secrets/secret-patterns.ts';
import type { Machine } from '../../machines/machine.ts';
import { POD_DIGEST_ANNOTATION } from '../../node/control-plane/static-pod.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import type { RenderedFile } from '../../node/file.ts';
import { CLUSTER_FILE_PATH } from '../../node/paths.ts';
import type { StepDetail } from '../plan/step.ts';
import { isChangedByHand, writtenCopyPath } from './written.ts';

const SHOWN = 12;
/** The time of a diff grows with the square of its changed lines. */
const MOST_CHANGES = 4_000;

/** For each file that will be replaced: its path, and the changed lines below it. Changes by hand come first. */
export async function explainFiles(
  ctx: Context,
  machine: Machine,
  facts: MachineFacts,
  files: readonly RenderedFile[],
): Promise<readonly StepDetail[]> {
  const details: StepDetail[] = [];
  for (const { path, content } of files) {
    // The reader has just written these lines, and other steps show their effects.
    if (path === CLUSTER_FILE_PATH && !isChangedByHand(facts, path)) continue;
    const compared = facts.files[path]?.isReformatted ? writtenCopyPath(path) : path;
    const current = facts.files[path] && textOf(await machine.readFile(ctx, compared));
    if (current === undefined) continue;
    const wanted = textOf(content);
    const written = isChangedByHand(facts, path)
      ? textOf(await machine.readFile(ctx, writtenCopyPath(path)))
      : writtenWith(current, wanted);
    const { lost, changed } = sortLines(changedLines(current, wanted), changedLines(current, written));
    const visible = shownLines(ctx, wanted?.startsWith('#!') ? settingsIn(changed) : changed);
    const block = (lines: readonly string[]) => [path, ...lines].join('\n  ');
    if (lost.length > 0) {
      const more = visible.length === 0 ? [] : [BY_QUORATE, ...visible];
      details.push({ text: block([BY_HAND, ...shownLines(ctx, lost), ...more]), reverts: path });
    } else if (changed.length > 0) details.push(block(visible));
    else if (isChangedByHand(facts, path)) details.push(block(['changed by hand; the settings are kept']));
  }
  return details;
}

const BY_HAND = 'changed by hand, and reverted:';
const BY_QUORATE = 'changed by cluster.yaml or this version of quorate:';

/** The code of a script is quorate's own. Its settings are the constants that get another value (scripts/script.ts). */
function settingsIn(lines: readonly string[]): readonly string[] {
  const has = (start: string) => lines.some((line) => line.startsWith(start));
  return lines.filter((line) => {
    const name = /^[-+] ([A-Z][A-Z0-9_]+=)/.exec(line)?.[1];
    return name !== undefined && has(`- ${name}`) && has(`+ ${name}`);
  });
}

/** `undone`: the diff lines that would revert all manual changes. A line that only moves does not count as lost. */
function sortLines(all: readonly string[], undone: readonly string[]) {
  const opposite = (line: string) => (line.startsWith('-') ? '+' : '-') + line.slice(1);
  const isByHand = (line: string) => undone.includes(line) || undone.includes(opposite(line));
  const isMoved = (line: string) => isByHand(line) && all.includes(opposite(line));
  return {
    lost: all.filter((line) => undone.includes(line) && !isMoved(line)),
    changed: all.filter((line) => !undone.includes(line) && !isMoved(line)),
  };
}

/** Infers what quorate wrote when no copy exists: if the manifest's digest is unchanged, all differences are manual. */
function writtenWith(current: string, wanted: string | undefined): string | undefined {
  const digestIn = (text = '') => DIGEST.exec(text)?.[1];
  return digestIn(current) !== undefined && digestIn(current) === digestIn(wanted) ? wanted : undefined;
}

const DIGEST = new RegExp(`${POD_DIGEST_ANNOTATION}: (\\S+)`);

export function shownLines(ctx: Context, lines: readonly string[]): readonly string[] {
  const more = lines.length - SHOWN;
  const safe = lines.slice(0, SHOWN).map((line) => ctx.redactor.redact(hideSecrets(line)));
  return more > 0 ? [...safe, `… ${more} more ${more === 1 ? 'line' : 'lines'}`] : safe;
}

/** Undefined for missing or binary content. */
export function textOf(content: string | Uint8Array | undefined): string | undefined {
  if (typeof content === 'string' || content === undefined) return content;
  return isUtf8(content) ? Buffer.from(content).toString() : undefined;
}

/** `- old` and `+ new`, in the order of the file. */
export function changedLines(before: string | undefined, after: string | undefined): readonly string[] {
  if (before === undefined || after === undefined) return [];
  const parts = diffArrays(before.split('\n'), after.split('\n'), { maxEditLength: MOST_CHANGES }) ?? [];
  const lines = parts.flatMap(({ added, removed, value }) =>
    added || removed ? value.map((line) => `${added ? '+' : '-'} ${line.trimEnd()}`) : [],
  );
  // Hide the manifest's digest line, which changes with every edit.
  return lines.filter((line) => line.length > 2 && !line.includes(POD_DIGEST_ANNOTATION));
}
