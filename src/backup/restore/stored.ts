// What a restore reads from the snapshot itself, in one scan.
import { readSnapshotKeys } from '../../backup-archive/snapshot-keys.ts';
import { type OlderApi, readOlderApi } from '../../change/recovery/rewind/older-api.ts';
import { readStoredAccess, type StoredAccess } from '../../change/recovery/rewind/stored-access.ts';
import { decodeConfigMap } from '../../cluster/etcd/config-map.ts';
import { memoizeByObject } from '../../core/per-object.ts';
import { RECORD_ETCD_KEY, readRecord } from '../../node/cluster-record.ts';
import type { OpenBackup } from '../open-backup.ts';
import { etcdPrefixOf } from '../saved-machines.ts';

interface Stored {
  readonly record: ReturnType<typeof readRecord>;
  readonly access: StoredAccess;
  readonly api: OlderApi;
}

/** Throws ARCHIVE_DAMAGED. */
export const storedIn: (backup: OpenBackup) => Promise<Stored> = memoizeByObject(async (backup: OpenBackup) => {
  const prefix = etcdPrefixOf(backup);
  const read = sharedScan(backup.snapshotPath);
  const [records, access, api] = await Promise.all([
    read([RECORD_ETCD_KEY], (_key, value) => decodeConfigMap(value)),
    readStoredAccess(prefix, (prefixes) => read(prefixes, (_key, value) => value)),
    readOlderApi(prefix, read),
  ]);
  return { record: readRecord(records.get(RECORD_ETCD_KEY)), access, api };
});

type Read = <T>(
  prefixes: readonly string[],
  reduce: (key: string, value: Buffer) => T,
) => Promise<ReadonlyMap<string, T>>;

/** Like readSnapshotKeys. Requests that are made before the next `await` share a scan. */
export function sharedScan(path: string): Read {
  // The scan keeps the last revision of each key, as a function that hands it to those who have asked.
  const requests: { readonly prefixes: readonly string[]; take(key: string, value: Buffer): () => unknown }[] = [];
  let scan: Promise<void> | undefined;
  const run = async (): Promise<void> => {
    const all = requests.splice(0);
    scan = undefined;
    const found = await readSnapshotKeys(
      path,
      all.flatMap(({ prefixes }) => prefixes),
      (key, value) =>
        all.filter(({ prefixes }) => prefixes.some((one) => key.startsWith(one))).map(({ take }) => take(key, value)),
    );
    for (const handOver of [...found.values()].flat()) handOver();
  };
  return async <T>(prefixes: readonly string[], reduce: (key: string, value: Buffer) => T) => {
    const own = new Map<string, T>();
    // Bound, so that the function keeps only the reduced value in memory.
    requests.push({ prefixes, take: (key, value) => own.set.bind(own, key, reduce(key, value)) });
    scan ??= Promise.resolve().then(run);
    await scan;
    return own;
  };
}
