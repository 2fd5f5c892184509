// The backup key (ADR 0012): who can decrypt backups, and the passphrase-protected identity stored with them.

import { keyCopyFile, readKeyCopy } from '../backup-archive/key-copies.ts';
import {
  addKey,
  encryptIdentity,
  findCreatedKeys,
  findIdentities,
  identityPath,
  keepKeys,
  recipientOf,
} from '../backup-archive/keys.ts';
import { hasPassphrase, planesOf, readKeyCopies, removeKeyCopies } from '../change/backups/backup-key.ts';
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
  /** Public keys, whether their identities are on this host, and the control planes that have them. */
  readonly recipients: readonly {
    readonly recipient: string;
    readonly isHere: boolean;
    readonly copies: readonly string[];
  }[];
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
    recipients: recipients.map((recipient) => ({
      recipient,
      isHere: own.includes(recipient),
      copies: answers.flatMap(({ name, held }) => (held.includes(recipient) ? [name] : [])).sort(),
    })),
    identityPath: identityPath(spec.name, cipherNameOf(spec)),
    identities: identities.length,
    ...(answers.length === 0 ? {} : { isLocked: answers.some(({ isLocked }) => isLocked) }),
    unreachable,
  };
}

async function askMachines(ctx: Context, fleet: Fleet) {
  const answers: { name: string; recipients: readonly string[]; held: readonly string[]; isLocked: boolean }[] = [];
  const unreachable: string[] = [];
  await Promise.all(
    fleet.controlPlanes.map(async (machine) => {
      try {
        const recipients = recipientsIn(fleet.spec, await machine.readFile(ctx, RECIPIENTS_PATH));
        const locked = await machine.readFile(ctx, encryptedIdentityPath(fleet.spec));
        const held = (await readKeyCopy(ctx, machine, fleet.spec.name)).map(({ recipient }) => recipient);
        answers.push({ name: machine.name, recipients, held, isLocked: (locked?.length ?? 0) > 0 });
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
  /** Encrypts the identity, which is then stored with every backup. Control planes then keep no unencrypted copy. */
  readonly passphrase?: string | undefined;
  /** A new key becomes the only recipient. Earlier keys are kept for earlier backups. */
  readonly rotate?: boolean | undefined;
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
 * this host has the identity of none. Throws USAGE for a rotation that would drop recipients or a passphrase.
 */
export async function setBackupKey(
  ctx: Context,
  spec: ClusterSpec,
  { passphrase, rotate = false, ...options }: BackupKeyOptions = {},
): Promise<BackupKeyReport> {
  if (passphrase !== undefined) ctx.redactor.add(passphrase);
  return changeCluster(ctx, spec, { ...options, verb: 'backup key create' }, async ({ alone }) => {
    const fleet = openFleet(ctx, spec, options);
    const observed = await observe(ctx, fleet, { parts: [] });
    const names = fleet.controlPlanes.map(({ name }) => name);
    const machines = names.filter((name) => observed.machines[name]?.facts !== undefined);
    if (machines.length === 0) throw new QuorateError('MACHINE_UNREACHABLE', `${names.join(', ')}: no answer`);
    const isListed = spec.etcd.snapshots.recipients.length > 0;
    const wasLocked = hasPassphrase(planesOf(spec, observed));
    if (rotate) requireRotatable(isListed, wasLocked && passphrase === undefined, names, machines);
    const isCopied = !isListed && !wasLocked && passphrase === undefined;
    const { recipient, recipients } = await alone({ fleet, observed }, async (locked) => {
      const copies = await readKeyCopies(locked, fleet, machines);
      await keepKeys(spec.name, copies);
      const key = await chooseKey(locked, fleet, machines, rotate);
      const here = await findCreatedKeys(spec.name, cipherNameOf(spec), locked);
      const keys = [...copies, ...here.filter((one) => key.recipients.includes(one.recipient))];
      // Write the private keys first: a backup made in between is still encrypted to the old recipients.
      const identity = passphrase === undefined ? undefined : await encryptIdentity(key.identity, passphrase);
      const files = [
        ...(identity === undefined ? [] : [rootFile(encryptedIdentityPath(spec), `${identity.trim()}\n`)]),
        ...(isCopied && keys.length > 0 ? [keyCopyFile(keys)] : []),
        recipientsFile(key.recipients),
      ];
      for (const name of machines) await fleet.machine(name).writeFiles(locked, files);
      if (!isCopied) await removeKeyCopies(locked, fleet, machines);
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

function requireRotatable(
  isListed: boolean,
  lacksPassphrase: boolean,
  all: readonly string[],
  reached: readonly string[],
): void {
  if (isListed) {
    const hint = 'replace them in etcd.snapshots.recipients, then run: quorate up';
    throw new QuorateError('USAGE', 'the recipients in cluster.yaml are your own keys', { hint });
  }
  if (lacksPassphrase) {
    const hint = 'run: quorate backup key create --rotate --passphrase-file FILE';
    throw new QuorateError('USAGE', 'the key has a passphrase, so the new key needs one too', { hint });
  }
  const missing = all.filter((name) => !reached.includes(name));
  if (missing.length > 0)
    throw new QuorateError(
      'MACHINE_UNREACHABLE',
      `${missing.join(', ')} would go on encrypting backups to the old key`,
      {
        hint: 'bring the machine back, or remove it from cluster.yaml; then run the same command again',
      },
    );
}

/** Picks this host's identity if it is a recipient; otherwise creates an identity and adds it as a recipient. */
async function chooseKey(ctx: Context, fleet: Fleet, machines: readonly string[], rotate: boolean) {
  const { name, etcd } = fleet.spec;
  const cipher = cipherNameOf(fleet.spec);
  const listed = etcd.snapshots.recipients;
  const before = listed.length > 0 || rotate ? listed : await recipientsOn(ctx, fleet, machines);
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
  const { identity, recipient } = await addKey(name, cipher, ctx);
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
