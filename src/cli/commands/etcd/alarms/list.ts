import { openFleet } from '../../../../change/open-cluster.ts';
import { inspectEtcd } from '../../../../change/open-etcd.ts';
import type { EtcdAlarm } from '../../../../cluster/etcd-status.ts';
import { clusterView } from '../../../../cluster/view.ts';
import type { Theme } from '../../../../core/terminal/theme.ts';
import type { CommandDefinition, Result, Session } from '../../../command.ts';

export const command: CommandDefinition = {
  kind: 'EtcdAlarmList',
  description: 'Lists the alarms of etcd, each with its member and the command that helps.',
  examples: [
    ['quorate etcd alarms list', ''],
    ['quorate etcd alarms list -o json', 'as data'],
  ],
  takes: ['cluster'],
};

export async function run({ ctx, spec }: Session): Promise<Result> {
  const cluster = await spec();
  const { alarms } = clusterView(cluster, { etcd: await inspectEtcd(ctx, openFleet(ctx, cluster)) });
  return { data: { alarms }, text: (theme) => renderAlarms(alarms, theme) };
}

export function renderAlarms(alarms: readonly EtcdAlarm[], { style, glyphs }: Theme): string {
  if (alarms.length === 0) return `${style.green(glyphs.ok)} no alarms`;
  const lines = alarms.map(({ alarm, memberId, member }) => {
    const whose = member ?? `${memberId}, which has left etcd`;
    const isCorrupt = alarm === 'CORRUPT' && member !== undefined;
    const remedy = isCorrupt ? `quorate etcd member replace ${member}` : 'quorate etcd alarms clear';
    return style.red(`${glyphs.failed} alarm ${alarm} on ${whose}: ${remedy}`);
  });
  return lines.join('\n');
}
