// Part of the one table of error codes (error-codes.ts): backups, restore, recovery, rotations.
import type { ErrorTable } from './error-codes.ts';

/** Errors of what keeps a cluster from being lost, and of bringing it back. */
export const RECOVERY_ERRORS = {
  QUORUM_RECOVERY_UNFINISHED: {
    family: 'precondition',
    meaning: 'a recovery of the quorum was interrupted; temporary members still vote for the lost ones',
    hint: 'finish it first: quorate recover shows the command',
  },
  ETCD_SPLIT: {
    family: 'etcd',
    meaning: 'etcd members disagree about who is in the cluster, or etcd has started over without its data',
    hint: 'nothing was changed; see which data to keep: quorate recover',
  },
  RESTORE_UNPROVED: {
    family: 'etcd',
    meaning: 'the restored cluster differs from the backup, or a program still uses the old state',
    hint: 'the old data is kept in /var/lib/etcd/before-restore-*; restore another backup (quorate etcd snapshot list)',
  },
  ARCHIVE_DAMAGED: {
    family: 'artifact',
    meaning: 'the file is damaged, incomplete, or not a backup',
    hint: 'use another one: quorate etcd snapshot list',
  },
  ARCHIVE_LOCKED: {
    family: 'precondition',
    meaning: 'no key on this host opens the backup',
    hint: 'pass the key with --identity FILE, or its passphrase with --passphrase-file FILE',
  },
  ARCHIVE_VERSION: {
    family: 'precondition',
    meaning: 'the backup is from another minor version of etcd',
    hint: 'restore it with the Kubernetes version that it was made with',
  },
  ARCHIVE_NOT_FOUND: {
    family: 'precondition',
    meaning: 'there is no such backup',
    hint: 'run: quorate etcd snapshot list',
  },
  WRONG_CLUSTER: {
    family: 'precondition',
    meaning: 'the backup is from another cluster',
    hint: 'pass the file of that cluster with -f',
  },
  BACKUP_FAILED: {
    family: 'etcd',
    meaning: 'a control plane could not make a backup',
    hint: 'run: quorate machine exec NAME -- journalctl -u quorate-backup.service',
  },
  STORE_UNREACHABLE: {
    family: 'connect',
    meaning: 'the bucket for backups does not answer, or refuses access',
    hint: 'check endpoint, bucket and credentialsFile of etcd.snapshots.s3 in cluster.yaml',
  },
  SEALING_KEY_UNUSABLE: {
    family: 'precondition',
    meaning: 'the key for backups is damaged, or the passphrase is wrong',
    hint: 'check the passphrase, or use the key file from the host where the cluster was built',
  },
  CREDENTIALS_UNREADABLE: {
    family: 'precondition',
    meaning:
      'a file with credentials or certificates that cluster.yaml names cannot be read on this host, and the machines have no copy yet',
    hint: 'create the file, readable for you, or name another one in cluster.yaml',
  },
  ROTATION_UNFINISHED: {
    family: 'precondition',
    meaning: 'a rotation of authorities or keys is unfinished',
    hint: 'run the command in the message: it continues the rotation',
  },
  ROTATION_REFUSED: {
    family: 'precondition',
    meaning: 'the rotation cannot take this step yet',
    hint: 'see docs/guides/certificates-and-keys.md',
  },
} as const satisfies ErrorTable;
