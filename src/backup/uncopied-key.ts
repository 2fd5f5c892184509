import { findUncopiedKey, type UncopiedKey } from '../backup-archive/keys.ts';
import type { Observation } from '../cluster/observed.ts';
import { encryptedIdentityPath } from '../node/jobs/backup.ts';
import { cipherNameOf } from '../spec/settings/backup-ciphers.ts';
import type { ClusterSpec } from '../spec/types.ts';

/**
 * The backup key, while this host has its only copy. Undefined if cluster.yaml lists recipients, who keep their own
 * keys, or if backups carry a passphrase-protected copy.
 */
export async function uncopiedKey(spec: ClusterSpec, { machines }: Observation): Promise<UncopiedKey | undefined> {
  const isLocked = Object.values(machines).some(({ facts }) => facts?.files[encryptedIdentityPath(spec)] !== undefined);
  return isLocked || spec.etcd.snapshots.recipients.length > 0
    ? undefined
    : findUncopiedKey(spec.name, cipherNameOf(spec));
}
