import type { CommandGroup } from '../../command.ts';

const alarms: CommandGroup = {
  name: 'alarms',
  summary: 'list and clear etcd alarms',
  description:
    'NOSPACE: the database file of a member has reached its quota, and the whole cluster is read-only. CORRUPT: the data of a member differs from the others. Without a subcommand it lists the alarms.',
  examples: [
    ['quorate etcd alarms', 'list the alarms'],
    ['quorate etcd alarms clear', 'free space, then clear NOSPACE'],
  ],
  commands: [
    {
      name: 'list',
      alias: 'ls',
      summary: 'list the alarms',
      isDefault: true,
      load: () => import('./alarms/list.ts'),
    },
    {
      name: 'clear',
      summary: 'free space, disarm the alarms and verify writes',
      load: () => import('./alarms/clear.ts'),
    },
  ],
};

const member: CommandGroup = {
  name: 'member',
  summary: 'remove or replace an etcd member',
  description:
    'For a member that is lost, damaged, stuck as a learner or left over. A voting member is removed only if etcd keeps its quorum.',
  examples: [
    ['quorate etcd member replace cp2', 'its data is lost or damaged; its machine is fine'],
    ['quorate etcd member remove 8e9e05c52164694d', 'a learner that never started'],
  ],
  commands: [
    { name: 'remove', summary: 'remove a member from etcd', load: () => import('./member/remove.ts') },
    {
      name: 'replace',
      summary: 'replace a member and its data on a working machine',
      load: () => import('./member/replace.ts'),
    },
  ],
};

export const etcd: CommandGroup = {
  name: 'etcd',
  summary: 'manage etcd members and disk space',
  description:
    'Manages etcd: its members, disk space and leader. Members are stopped or removed one at a time, and only while etcd keeps its quorum.',
  examples: [
    ['quorate etcd status', 'leader, sizes, unused space, alarms'],
    ['quorate etcd defrag', 'free unused space'],
  ],
  commands: [
    {
      name: 'status',
      summary: 'show role, size, unused space, lag, errors and alarms of every member',
      load: () => import('./status.ts'),
    },
    {
      name: 'members',
      summary: 'list voters and learners, with the machine of each',
      load: () => import('./members.ts'),
    },
    {
      name: 'defrag',
      summary: 'free unused space in the database files, one member at a time',
      load: () => import('./defrag.ts'),
    },
    { name: 'compact', summary: 'delete old revisions', load: () => import('./compact.ts') },
    alarms,
    { name: 'move-leader', summary: 'transfer leadership to another member', load: () => import('./move-leader.ts') },
    member,
  ],
};
