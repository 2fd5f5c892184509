import { findUncopiedKey, type UncopiedKey } from '../backup-archive/keys.ts';
import { hasPassphrase, planesOf } from '../change/backups/backup-key.ts';
import type { Observation } from '../cluster/observed.ts';
import { BACKUP_KEYS_PATH } from '../node/paths.ts';
import { cipherNameOf } from '../spec/settings/backup-ciphers.ts';
import type { ClusterSpec } from '../spec/types.ts';

/**
 * The backup key, if only this host had it at the time of the observation. So only the run that copies the key to the
 * control planes reports it. Users with recipients or a passphrase keep their own keys.
 */
export async function uncopiedKey(spec: ClusterSpec, observed: Observation): Promise<UncopiedKey | undefined> {
  const planes = planesOf(spec, observed);
  const isElsewhere = hasPassphrase(planes) || planes.some(({ files }) => BACKUP_KEYS_PATH in files);
  return isElsewhere || planes.length === 0 || spec.etcd.snapshots.recipients.length > 0
    ? undefined
    : findUncopiedKey(spec.name, cipherNameOf(spec));
}
