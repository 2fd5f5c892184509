import { inspectEtcd } from '../../../../change/etcd/open-etcd.ts';
import { openFleet } from '../../../../change/open/open-fleet.ts';
import { clusterView } from '../../../../cluster/view/view.ts';
import type { CommandDefinition, Result, Session } from '../../../command.ts';
import { renderAlarms } from '../../../screens/etcd-alarms.ts';

export const command: CommandDefinition = {
  kind: 'EtcdAlarmList',
  description: 'Lists etcd alarms, each with its member and the command that fixes it.',
  examples: [
    ['quorate etcd alarms list', ''],
    ['quorate etcd alarms list -o json', 'as JSON'],
  ],
  takes: ['cluster'],
};

export async function run({ ctx, spec }: Session): Promise<Result> {
  const cluster = await spec();
  const { alarms } = clusterView(cluster, { etcd: await inspectEtcd(ctx, openFleet(ctx, cluster)) });
  return { data: { alarms }, text: (theme) => renderAlarms(alarms, theme) };
}
