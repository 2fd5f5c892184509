// A restore changes no worker's version in a staged upgrade, although the backup may be from another stage.

import { heldByMachines } from '../../change/open/upgrade-stage.ts';
import type { Observation } from '../../cluster/observed.ts';
import { recordError, type UnreadableRecord } from '../../node/cluster-record.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { OpenBackup } from '../open-backup.ts';
import { storedIn } from './stored.ts';

/** Throws ARCHIVE_DAMAGED, QUORATE_TOO_OLD. */
export async function withStageOfRestore(
  spec: ClusterSpec,
  observed: Observation,
  backup: OpenBackup,
): Promise<ClusterSpec> {
  const { record, unreadableRecord } = (await storedIn(backup)).record;
  // Nobody can correct a damaged record in a backup, so only a newer one is refused.
  if (unreadableRecord?.isNewer) throw recordError(unreadableRecord, "the backup's cluster record");
  const saved = record?.heldWorkers;
  const held = heldByMachines(spec, observed, saved);
  return saved === undefined && Object.keys(held).length === 0 ? spec : { ...spec, stage: { held, isChosen: true } };
}

export function damagedRecordWarning({ why }: UnreadableRecord): string {
  return `the backup's cluster record is damaged (${why}), so a new one is written from cluster.yaml. Delete the nodes of machines that have left: quorate kubectl get nodes`;
}
