// The backup key (ADR 0012): who can decrypt backups, and the passphrase-protected identity stored with them.

import { encryptIdentity, ensureIdentity, findIdentities, identityPath, recipientOf } from '../backup-archive/keys.ts';
import { refreshMachineFiles } from '../change/backups/share-files.ts';
import { changeCluster } from '../change/engine/change-cluster.ts';
import { type DriverOptions, openFleet } from '../change/open/open-fleet.ts';
import { observe } from '../cluster/observe/observe.ts';
import type { Context } from '../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../core/errors.ts';
import type { Fleet } from '../machines/fleet.ts';
import { rootFile } from '../node/file.ts';
import { encryptedIdentityPath, recipientsFile } from '../node/jobs/backup.ts';
import { RECIPIENTS_PATH } from '../node/paths.ts';
import { CIPHER_FORMATS, cipherNameOf } from '../spec/settings/backup-ciphers.ts';
import type { ClusterSpec } from '../spec/types.ts';

/** Contains no secret. */
export interface KeyReport {
  readonly cluster: string;
  /**
   * Where the recipients come from. Control planes keep those of the first `up` unless cluster.yaml lists recipients.
   */
  readonly source: 'cluster.yaml' | 'control planes';
  /** Public keys, and whether their identities are on this host. */
  readonly recipients: readonly { readonly recipient: string; readonly isHere: boolean }[];
  /** The file with the cluster's identities on this host. It may not exist. */
  readonly identityPath: string;
  readonly identities: number;
  /** Backup labels carry a passphrase-protected identity. Absent if no control plane is reachable. */
  readonly isLocked?: boolean;
  readonly unreachable: readonly string[];
}

/** Throws ABORTED. */
export async function showKey(ctx: Context, spec: ClusterSpec, options: DriverOptions = {}): Promise<KeyReport> {
  const listed = spec.etcd.snapshots.recipients;
  const [{ answers, unreachable }, identities] = await Promise.all([
    askMachines(ctx, openFleet(ctx, spec, options)),
    findIdentities(spec.name, cipherNameOf(spec), ctx),
  ]);
  const own = await Promise.all(identities.map(recipientOf));
  const recipients = listed.length > 0 ? listed : [...new Set(answers.flatMap((answer) => answer.recipients))];
  return {
    cluster: spec.name,
    source: listed.length > 0 ? 'cluster.yaml' : 'control planes',
    recipients: recipients.map((recipient) => ({ recipient, isHere: own.includes(recipient) })),
    identityPath: identityPath(spec.name, cipherNameOf(spec)),
    identities: identities.length,
    ...(answers.length === 0 ? {} : { isLocked: answers.some(({ isLocked }) => isLocked) }),
    unreachable,
  };
}

async function askMachines(ctx: Context, fleet: Fleet) {
  const answers: { readonly recipients: readonly string[]; readonly isLocked: boolean }[] = [];
  const unreachable: string[] = [];
  await Promise.all(
    fleet.controlPlanes.map(async (machine) => {
      try {
        const recipients = recipientsIn(fleet.spec, await machine.readFile(ctx, RECIPIENTS_PATH));
        const locked = await machine.readFile(ctx, encryptedIdentityPath(fleet.spec));
        answers.push({ recipients, isLocked: (locked?.length ?? 0) > 0 });
      } catch (error) {
        if (hasCode(error, 'ABORTED')) throw error;
        ctx.emit('warning', { text: `${machine.name}: ${messageOf(error)}` });
        unreachable.push(machine.name);
      }
    }),
  );
  return { answers, unreachable };
}

export interface BackupKeyOptions extends DriverOptions {
  /** Encrypts the identity, which is then stored with every backup. Without a passphrase it stays on this host. */
  readonly passphrase?: string;
}

/** Contains no secret. */
export interface BackupKeyReport {
  /** The public key of this host's identity. */
  readonly recipient: string;
  /** Everyone who can decrypt new backups. */
  readonly recipients: readonly string[];
  readonly identityPath: string;
  /** Control planes have the passphrase-protected identity, and add it to every new backup label. */
  readonly isLocked: boolean;
  readonly machines: readonly string[];
  /** Unreachable control planes; the next `up` updates them. */
  readonly skipped: readonly string[];
}

/**
 * Makes sure that this host's identity can decrypt new backups; existing backups do not change. Throws LOCKED,
 * MACHINE_UNREACHABLE when no control plane answers, and SEALING_KEY_UNUSABLE when cluster.yaml lists recipients and
 * this host has the identity of none.
 */
export async function setBackupKey(
  ctx: Context,
  spec: ClusterSpec,
  { passphrase, ...options }: BackupKeyOptions = {},
): Promise<BackupKeyReport> {
  if (passphrase !== undefined) ctx.redactor.add(passphrase);
  return changeCluster(ctx, spec, { ...options, verb: 'backup key create' }, async ({ alone }) => {
    const fleet = openFleet(ctx, spec, options);
    const observed = await observe(ctx, fleet, { parts: [] });
    const names = fleet.controlPlanes.map(({ name }) => name);
    const machines = names.filter((name) => observed.machines[name]?.facts !== undefined);
    if (machines.length === 0) throw new QuorateError('MACHINE_UNREACHABLE', `${names.join(', ')}: no answer`);
    const { recipient, recipients } = await alone({ fleet, observed }, async (locked) => {
      const key = await chooseKey(locked, fleet, machines);
      // Write the passphrase-protected identity first: a backup made in between is still encrypted to the old
      // recipients.
      const identity = passphrase === undefined ? undefined : await encryptIdentity(key.identity, passphrase);
      const files = [
        ...(identity === undefined ? [] : [rootFile(encryptedIdentityPath(spec), `${identity.trim()}\n`)]),
        recipientsFile(key.recipients),
      ];
      for (const name of machines) await fleet.machine(name).writeFiles(locked, files);
      await refreshMachineFiles(locked, fleet, observed);
      return key;
    });
    return {
      recipient,
      recipients,
      identityPath: identityPath(spec.name, cipherNameOf(spec)),
      isLocked: passphrase !== undefined,
      machines,
      skipped: names.filter((name) => !machines.includes(name)),
    };
  });
}

/** Picks this host's identity if it is a recipient; otherwise creates an identity and adds it as a recipient. */
async function chooseKey(ctx: Context, fleet: Fleet, machines: readonly string[]) {
  const { name, etcd } = fleet.spec;
  const cipher = cipherNameOf(fleet.spec);
  const listed = etcd.snapshots.recipients;
  const before = listed.length > 0 ? listed : await recipientsOn(ctx, fleet, machines);
  for (const identity of await findIdentities(name, cipher, ctx)) {
    const recipient = await recipientOf(identity);
    if (before.includes(recipient)) return { identity, recipient, recipients: before };
  }
  const path = identityPath(name, cipher);
  if (listed.length > 0) {
    throw new QuorateError(
      'SEALING_KEY_UNUSABLE',
      `cluster.yaml lists recipients, and ${path} has none of their keys`,
      {
        hint: `put one of their identities into ${path}, or add your recipient to etcd.snapshots.recipients`,
      },
    );
  }
  const { identity, recipient, isNew } = await ensureIdentity(name, cipher, ctx);
  if (isNew) ctx.emit('warning', { text: `${path} on this host decrypts the backups of ${name}: keep it safe` });
  return { identity, recipient, recipients: [...before, recipient] };
}

async function recipientsOn(ctx: Context, fleet: Fleet, machines: readonly string[]): Promise<readonly string[]> {
  const files = await Promise.all(machines.map((name) => fleet.machine(name).readFile(ctx, RECIPIENTS_PATH)));
  return [...new Set(files.flatMap((content) => recipientsIn(fleet.spec, content)))];
}

/** Ignores keys of another cipher: no new backup is encrypted to them. */
function recipientsIn(spec: ClusterSpec, content: Uint8Array | undefined): readonly string[] {
  const text = Buffer.from(content ?? '').toString();
  return text.match(new RegExp(`^${CIPHER_FORMATS[cipherNameOf(spec)].recipientPrefix}\\S+`, 'gm')) ?? [];
}
