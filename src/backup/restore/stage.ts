// A restore changes no worker's version in a staged upgrade, although the backup may be from another stage.
import { readSnapshotKeys } from '../../backup-archive/snapshot-keys.ts';
import { heldByMachines } from '../../change/open/upgrade-stage.ts';
import { decodeConfigMap } from '../../cluster/etcd/config-map.ts';
import type { Observation } from '../../cluster/observed.ts';
import { RECORD_ETCD_KEY, readRecord, recordError, type UnreadableRecord } from '../../node/cluster-record.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { OpenBackup } from '../open-backup.ts';

/** Throws ARCHIVE_DAMAGED, QUORATE_TOO_OLD. */
export async function withStageOfRestore(
  spec: ClusterSpec,
  observed: Observation,
  { snapshotPath }: OpenBackup,
): Promise<ClusterSpec> {
  const found = await readSnapshotKeys(snapshotPath, [RECORD_ETCD_KEY], (_key, value) => decodeConfigMap(value));
  const { record, unreadableRecord } = readRecord(found.get(RECORD_ETCD_KEY));
  // Nobody can correct a damaged record in a backup, so only a newer one is refused.
  if (unreadableRecord?.isNewer) throw recordError(unreadableRecord, "the backup's cluster record");
  const saved = record?.heldWorkers;
  const held = heldByMachines(spec, observed, saved);
  return saved === undefined && Object.keys(held).length === 0 ? spec : { ...spec, stage: { held, isChosen: true } };
}

export function damagedRecordWarning({ why }: UnreadableRecord): string {
  return `the backup's cluster record is damaged (${why}), so a new one is written from cluster.yaml. Delete the nodes of machines that have left: quorate kubectl get nodes`;
}
