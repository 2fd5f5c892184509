import { inspectEtcd } from '../../../change/etcd/open-etcd.ts';
import { openFleet } from '../../../change/open/open-fleet.ts';
import { type EtcdMember, memberList } from '../../../cluster/status/etcd-status.ts';
import { renderTable } from '../../../core/terminal/table.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import type { CommandDefinition, Result, Session } from '../../command.ts';

export const command: CommandDefinition = {
  kind: 'EtcdMemberList',
  description:
    'Lists the etcd members with their IDs and URLs. A learner that has never started has no name yet, only an ID and an address. A member without a machine in cluster.yaml is left over from an earlier change.',
  examples: [
    ['quorate etcd members', ''],
    ['quorate etcd members -o json', 'as JSON'],
  ],
  takes: ['cluster'],
};

export async function run({ ctx, spec }: Session): Promise<Result> {
  const cluster = await spec();
  const members = memberList(cluster, await inspectEtcd(ctx, openFleet(ctx, cluster)));
  return { data: { members }, text: (theme) => render(members, theme) };
}

function render(members: readonly EtcdMember[], theme: Theme): string {
  const { style } = theme;
  const conflicts = members.flatMap(({ name, conflict }) =>
    conflict === undefined ? [] : style.red(`${name} is down: ${conflict}; run: quorate diagnose`),
  );
  const table = renderTable<EtcdMember>(
    [
      { header: 'MEMBER', value: ({ name }) => name },
      { header: 'ID', value: ({ id }) => id },
      {
        header: 'VOTE',
        value: ({ isLearner }) => (isLearner ? 'learner' : 'voter'),
        paint: (text, { isLearner }) => (isLearner ? style.yellow(text) : text),
      },
      {
        header: 'MACHINE',
        value: ({ machine }) => machine ?? 'not in cluster.yaml',
        paint: (text, { machine }) => (machine === undefined ? style.red(text) : text),
      },
      { header: 'PEER URLS', value: ({ peerURLs }) => peerURLs.join(' ') },
      { header: 'CLIENT URLS', value: ({ clientURLs }) => clientURLs.join(' ') || '-', shrinks: true },
    ],
    members,
    theme,
  );
  return [table, ...conflicts].join('\n');
}
