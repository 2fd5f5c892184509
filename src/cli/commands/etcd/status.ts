import { inspectEtcd } from '../../../change/etcd/open-etcd.ts';
import { openFleet } from '../../../change/open/open-fleet.ts';
import { type EtcdMemberRow, type EtcdReport, etcdReport } from '../../../cluster/status/etcd-status.ts';
import { describeUnknownQuorum } from '../../../cluster/view/unknown-quorum.ts';
import { bytes, percent } from '../../../core/terminal/format.ts';
import { type Column, renderTable } from '../../../core/terminal/table.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import type { CommandDefinition, Result, Session } from '../../command.ts';
import { renderAlarms } from '../../screens/etcd-alarms.ts';

export const command: CommandDefinition = {
  kind: 'EtcdStatus',
  description:
    'Shows the status of every etcd member: whether it is the leader, how large its database file is, how much of the file is unused, how close it is to the quota, and how far the member is behind. Then it lists alarms, and how many failures the quorum survives. It also works while machines are down. Without a quorum it prints what each machine reports, and the exit code is 6.',
  examples: [
    ['quorate etcd status', ''],
    ['quorate etcd status -o json', 'as JSON'],
  ],
  takes: ['cluster'],
};

export async function run({ ctx, spec }: Session): Promise<Result> {
  const cluster = await spec();
  const report = etcdReport(cluster, await inspectEtcd(ctx, openFleet(ctx, cluster)));
  return { data: report, text: (theme) => render(report, theme) };
}

function render(report: EtcdReport, theme: Theme): string {
  return [
    renderTable<EtcdMemberRow>(columns(theme), report.members, theme),
    ...errorLines(report.members, theme),
    quorumLine(report, theme),
    renderAlarms(report.alarms, theme),
  ].join('\n');
}

function columns({ style }: Theme): Column<EtcdMemberRow>[] {
  const colour = { leader: style.green, follower: (text: string) => text, learner: style.yellow, down: style.red };
  const share = (value: number | undefined) => (value === undefined ? '-' : percent(value));
  const size = (value: number | undefined) => (value === undefined ? '-' : bytes(value));
  return [
    { header: 'MEMBER', value: ({ name }) => name },
    { header: 'ID', value: ({ id }) => id },
    { header: 'ROLE', value: ({ role }) => role, paint: (text, { role }) => colour[role](text) },
    { header: 'VERSION', value: ({ version }) => version ?? '-' },
    { header: 'DB SIZE', value: ({ dbSizeBytes }) => size(dbSizeBytes), align: 'right' },
    { header: 'IN USE', value: ({ dbInUseBytes }) => size(dbInUseBytes), align: 'right' },
    { header: 'UNUSED', value: (row) => share(row.fragmentation), align: 'right' },
    {
      header: 'QUOTA',
      value: ({ quotaUsed }) => share(quotaUsed),
      align: 'right',
      paint: (text, { quotaUsed = 0 }) => (quotaUsed < QUOTA_WARNING ? text : style.red(text)),
    },
    { header: 'TERM', value: ({ raftTerm }) => String(raftTerm ?? '-'), align: 'right' },
    { header: 'INDEX', value: ({ raftIndex }) => String(raftIndex ?? '-'), align: 'right' },
    { header: 'LAG', value: ({ appliedLag }) => String(appliedLag ?? '-'), align: 'right' },
  ];
}

/** Leaves time to act: etcd's own alert fires at 95 % (contrib/mixin, etcdDatabaseQuotaLowSpace). */
const QUOTA_WARNING = 0.8;

function errorLines(members: readonly EtcdMemberRow[], { style, glyphs }: Theme): string[] {
  // Every member repeats every alarm among its errors, and alarms have lines of their own.
  const isAlarm = (error: string) => /^memberID:\d+ alarm:/.test(error);
  return members.flatMap(({ name, errors }) =>
    errors.filter((error) => !isAlarm(error)).map((error) => style.red(`${glyphs.failed} ${name}: ${error}`)),
  );
}

function quorumLine({ quorum }: EtcdReport, { style, glyphs }: Theme): string {
  if (quorum.isUnknown) return style.yellow(`${glyphs.warning} quorum unknown: ${describeUnknownQuorum(quorum)}`);
  const now = `${quorum.up} of ${quorum.voters} up`;
  if (quorum.survives > 0) return `${style.green(glyphs.ok)} ${quorum.text}; ${now}`;
  const next = quorum.survives < 0 ? 'quorum lost' : 'the next failure stops writes';
  return style.yellow(`${glyphs.warning} ${quorum.text}; ${now}: ${next}`);
}
