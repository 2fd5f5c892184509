// Maintenance of etcd at the worst moment, and its alarm.

import { textOption } from './fault.ts';
import { scriptFault } from './script-fault.ts';
import etcdNoSpaceScript from './scripts/etcd-no-space.sh';
import etcdOperationScript from './scripts/etcd-operation.sh';

const TITLES: Readonly<Record<string, string>> = {
  defrag: 'is defragmented',
  compact: 'is compacted and defragmented',
  'move-leader': 'transfers its leadership',
};

/** Option: `operation` defrag, compact or move-leader. There is nothing to undo. */
export const etcdOperation = scriptFault({
  name: 'etcd-operation',
  title: (targets, options) => `etcd on ${targets.join(', ')} ${TITLES[textOption(options, 'operation')]}`,
  script: etcdOperationScript,
  variables: (_machine, { options }) => ({
    OPERATION: textOption(options, 'operation'),
  }),
});

export const etcdNoSpace = scriptFault({
  name: 'etcd-no-space',
  title: (targets) => `etcd on ${targets.join(', ')} raises NOSPACE`,
  script: etcdNoSpaceScript,
});
