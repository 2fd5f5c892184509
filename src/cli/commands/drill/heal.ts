import { FAMILIES } from '../../../core/error-codes.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { type HealReport, healDrills } from '../../../drills/heal.ts';
import type { CommandDefinition, Result, Session } from '../../command.ts';
import { renderConditions } from '../../screens/conditions.ts';

export const command: CommandDefinition = {
  kind: 'DrillHealing',
  description:
    'Quorate records every fault on this host before injecting it. This command heals the faults that are left because quorate was killed or this host crashed, waits until the cluster is healthy, and removes the objects that drills created. It starts local machines that are off. Exit code 7: the cluster does not become healthy.',
  examples: [['quorate drill heal', 'safe to repeat']],
  // Never asks for confirmation: healing a fault loses nothing.
  takes: ['cluster', 'timeout'],
};

export async function run(session: Session): Promise<Result> {
  const report = await healDrills(session.ctx, await session.spec());
  return {
    data: report,
    text: (theme) => renderHealing(report, theme),
    exitCode: report.healthy ? 0 : FAMILIES.kube,
  };
}

export function renderHealing({ cluster, healed, left, healthy, conditions }: HealReport, theme: Theme): string {
  const { style, glyphs } = theme;
  const nothing = healed.length + left.length === 0 ? ['no drill faults remain'] : [];
  return [
    ...nothing,
    ...healed.map(({ title }) => `${style.green(glyphs.ok)} healed: ${title}`),
    ...left.map(({ title }) => `${style.red(glyphs.failed)} not healed: ${title}`),
    ...(healthy
      ? [style.green(`cluster ${cluster} is healthy`)]
      : [renderConditions(conditions, theme), style.red(`cluster ${cluster} is not healthy`)]),
  ].join('\n');
}
