// Users' data in warnings, questions and results.
import { listOf } from '../../assess/report/words.ts';
import { type AffectedVolume, describeVolume, shortName } from '../../change/plan/affected-volumes.ts';
import { count } from '../../core/terminal/format.ts';
import type { Theme } from '../../core/terminal/theme.ts';

const SHOWN = 20;
const ASKED = 3;

export function volumeTexts(volumes: readonly AffectedVolume[], isDone = false): readonly string[] {
  const more = volumes.length - SHOWN;
  const lines = volumes.slice(0, SHOWN).map((volume) => describeVolume(volume, isDone));
  return more > 0 ? [...lines, `and ${count(more, 'more claim')}; -o json lists all`] : lines;
}

/** For the end of a question: `, and delete the data of shop/ledger (1Gi on w1)`. */
export function volumeClause(volumes: readonly AffectedVolume[], word = 'and'): string {
  const clause = (data: AffectedVolume['data'], verb: string) => {
    const names = volumes.filter((volume) => volume.data === data).map(shortName);
    return names.length === 0 ? '' : `, ${word} ${verb} the data of ${listOf(names, 'and', ASKED)}`;
  };
  return clause('moved', 'move') + clause('deleted', 'delete') + clause('orphaned', 'orphan');
}

/** `hasCluster`: the claims still exist, and pods may wait for them. */
export function volumeResults(
  volumes: readonly AffectedVolume[] = [],
  { style, glyphs }: Theme,
  hasCluster = true,
): string[] {
  const moved = volumes.filter(({ data }) => data === 'moved');
  const others = volumes.filter(({ data }) => data !== 'moved');
  const isMissed = hasCluster && volumes.some(({ data }) => data === 'deleted' || data === 'lost');
  return [
    ...volumeTexts(moved, true).map((text) => `${style.green(glyphs.ok)} ${text}`),
    ...volumeTexts(others, true).map((text) => style.yellow(`${glyphs.warning} ${text}`)),
    ...(isMissed ? ['  for pods that wait for this data, see what to do: quorate diagnose'] : []),
  ];
}
