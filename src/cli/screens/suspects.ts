// Draws how a broken machine differs from its peers, and its last resorts.

import { count } from '../../core/terminal/format.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import { abbreviateNames } from '../../core/text.ts';
import type { SuspectReport } from '../../diagnosis/advice/suspects.ts';

const LABELS = {
  reboot: 'if nothing else helps, reboot it',
  repair: 'if that fails, repair it',
  rebuild: 'if that fails too, rebuild it',
} as const;

/** One block for each machine. Machines of which nothing is known share a line. */
export function renderSuspects(suspects: readonly SuspectReport[], theme: Theme): readonly string[] {
  const isBare = ({ peers, lastResorts }: SuspectReport) => peers.length === 0 && lastResorts.length === 0;
  // A cause that is only likely leaves the other differences worth a look.
  const open = suspects.flatMap(({ cause, ...suspect }) => {
    if (cause === undefined) return suspect;
    const differences = suspect.differences.filter(({ text }) => text !== cause.text);
    return cause.isCertain || differences.length === 0 ? [] : { ...suspect, differences };
  });
  const bare = [...Map.groupBy(open.filter(isBare), ({ unchecked }) => unchecked.join('; '))].map(([why, some]) =>
    theme.style.dim(`not compared with other machines: ${abbreviateNames(some.map(({ machine }) => machine))}: ${why}`),
  );
  return [...open.filter((one) => !isBare(one)).map((one) => renderSuspect(one, theme)), ...bare];
}

function renderSuspect(suspect: SuspectReport, { style, glyphs }: Theme): string {
  const { machine, peers, differences, omitted, unchecked, lastResorts } = suspect;
  const others = `its healthy peers (${abbreviateNames(peers)})`;
  const title =
    peers.length === 0
      ? `${machine} was not compared with other machines`
      : differences.length === 0
        ? `no difference was found between ${machine} and ${others}`
        : `${machine} differs from ${others}`;
  return [
    style.bold(title),
    ...differences.flatMap(({ area, text, undo }) => [
      `  ${glyphs.bullet} ${area}: ${text}`,
      ...(undo === undefined ? [] : [`    unless that is intended: ${style.cyan(undo)}`]),
    ]),
    ...(omitted === 0 ? [] : [style.dim(`  ${glyphs.bullet} and ${count(omitted, 'less likely difference')}`)]),
    ...unchecked.map((why) => style.yellow(`  ${glyphs.warning} not compared: ${why}`)),
    ...lastResorts.flatMap(({ action, command, cost }) =>
      command === undefined
        ? [`  a ${action} is not advised: ${cost}`]
        : [`  ${LABELS[action]}: ${style.cyan(command)}`, `    ${cost}`],
    ),
  ].join('\n');
}
