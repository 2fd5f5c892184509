// Draws how a broken machine differs from its peers, and its last resorts.
import { abbreviateNames } from '../../cluster/health/condition.ts';
import { count } from '../../core/terminal/format.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import type { SuspectReport } from '../../doctor/suspects.ts';

const LABELS = {
  reboot: 'if nothing else helps, reboot it',
  repair: 'if that fails, repair it',
  rebuild: 'if that fails too, rebuild it',
} as const;

export function renderSuspect(suspect: SuspectReport, { style, glyphs }: Theme): string {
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
