// A restore changes no worker's version in a staged upgrade, although the backup may be from another stage.
import { readSnapshotKeys } from '../../backup-archive/snapshot-keys.ts';
import { heldByMachines } from '../../change/open/upgrade-stage.ts';
import { decodeConfigMap } from '../../cluster/etcd/config-map.ts';
import type { Observation } from '../../cluster/observed.ts';
import { parseRecord, RECORD_ETCD_KEY } from '../../node/cluster-record.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { OpenBackup } from '../open-backup.ts';

/** Throws ARCHIVE_DAMAGED. */
export async function withStageOfRestore(
  spec: ClusterSpec,
  observed: Observation,
  { snapshotPath }: OpenBackup,
): Promise<ClusterSpec> {
  const found = await readSnapshotKeys(snapshotPath, [RECORD_ETCD_KEY], (_key, value) => decodeConfigMap(value));
  const saved = parseRecord(found.get(RECORD_ETCD_KEY))?.heldWorkers;
  const held = heldByMachines(spec, observed, saved);
  return saved === undefined && Object.keys(held).length === 0 ? spec : { ...spec, stage: { held, isChosen: true } };
}
