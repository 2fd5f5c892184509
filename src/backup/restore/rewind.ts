// A restore's part in the rule for an API that goes back in time (src/change/recovery/rewind).

import type { Phase } from '../../change/plan/step.ts';
import { confirmAttachments, detachMovedPhase, stopNewerPodsPhase } from '../../change/recovery/rewind/phases.ts';
import { blockDeletedVolumes } from '../../change/volumes/block-deleted.ts';
import { connectBriefly } from '../../cluster/kube/connect.ts';
import { caHashesOf, hashesIn, hasJoined } from '../../node/facts/joined.ts';
import { certificatePath } from '../../pki/names.ts';
import type { OpenBackup } from '../open-backup.ts';
import { storedIn } from './stored.ts';

export const BACKUP_SOURCE = 'the backup';

const LONGHORN_PAGE =
  'https://longhorn.io/docs/1.11.0/advanced-resources/system-backup-restore/restore-to-a-cluster-contains-data-using-rancher-snapshot/';
const LONGHORN_WARNING = `Longhorn's records return to the time of the backup, and its disks do not: it forgets newer volumes and replicas, and may take a stale replica for healthy. Read this first: ${LONGHORN_PAGE}`;

interface RewindPhases {
  readonly beforeApi: readonly Phase[];
  /** The other two are empty for a backup without attached volumes. */
  readonly afterNodes: readonly Phase[];
  readonly atEnd: readonly Phase[];
}

/** `members`: the machines with a restored etcd member. */
export function rewindPhases(backup: OpenBackup, members: readonly string[]): RewindPhases {
  const { objects } = backup.meta;
  const cas = hashesIn(Buffer.from(backup.files.get(certificatePath('ca').slice(1)) ?? '').toString());
  // The counts cover only the default prefix.
  const mayAttach = Boolean(objects.volumeattachments) || !objects.minions;
  return {
    beforeApi: [
      stopNewerPodsPhase({
        source: BACKUP_SOURCE,
        members,
        read: async () => (await storedIn(backup)).api,
        present: connectBriefly,
        // A kubeadm cluster may have its CA at another path.
        isMember: (facts) => hasJoined(facts) && (cas.length === 0 || caHashesOf(facts).some((ca) => cas.includes(ca))),
        warnings: objects['longhorn.io/volumes'] ? [LONGHORN_WARNING] : [],
      }),
      blockDeletedVolumes(async () => (await storedIn(backup)).api.volumes),
    ],
    afterNodes: mayAttach ? [detachMovedPhase()] : [],
    atEnd: mayAttach ? [confirmAttachments] : [],
  };
}
