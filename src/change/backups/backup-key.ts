// Who can decrypt backups: the recipients in cluster.yaml, else those on the control planes, else this host's key.
// Without the user's own recipients or passphrase, control planes also keep the private key.
import { hash } from 'node:crypto';
import { keyCopyFile, readKeyCopy, rescueKeyCopies } from '../../backup-archive/key-copies.ts';
import { addKey, type CreatedKey, ensureIdentity, findCreatedKeys } from '../../backup-archive/keys.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { type RenderedFile, rootFile } from '../../node/file.ts';
import { ENCRYPTED_IDENTITY_PATHS, encryptedIdentityPath, recipientsFile } from '../../node/jobs/backup.ts';
import { BACKUP_KEYS_PATH, RECIPIENTS_PATH } from '../../node/paths.ts';
import { cipherNameOf } from '../../spec/settings/backup-ciphers.ts';
import { type ClusterSpec, controlPlanes } from '../../spec/types.ts';
import type { Step } from '../plan/step.ts';

export interface Plane {
  readonly name: string;
  readonly files: MachineFacts['files'];
}

/** The control planes that a plan can have steps for. */
export function planesOf(spec: ClusterSpec, observed: Observation): readonly Plane[] {
  return controlPlanes(spec).flatMap(({ name }) => {
    const files = clusterView(spec, observed).machine(name).planningFacts?.files;
    return files === undefined ? [] : [{ name, files }];
  });
}

/** The newest file counts, because an earlier run may have written only some. */
function newestHolder(planes: readonly Plane[], path: string): Plane | undefined {
  const writtenMs = ({ files }: Plane) => files[path]?.mtimeMs ?? 0;
  return planes.filter(({ files }) => path in files).sort((a, b) => writtenMs(b) - writtenMs(a))[0];
}

/** Those that lack the newest version of the file. All of them, if none has it. */
export function outdated(planes: readonly Plane[], path: string): readonly Plane[] {
  const newest = newestHolder(planes, path)?.files[path]?.sha256;
  return planes.filter(({ files }) => newest === undefined || files[path]?.sha256 !== newest);
}

export const namesOf = (planes: readonly Plane[]): string => planes.map(({ name }) => name).join(', ');

export function hasPassphrase(planes: readonly Plane[]): boolean {
  return planes.some(({ files }) => Object.values(ENCRYPTED_IDENTITY_PATHS).some((path) => path in files));
}

export function backupKeySteps(spec: ClusterSpec, observed: Observation): Step[] {
  const planes = planesOf(spec, observed);
  const isListed = spec.etcd.snapshots.recipients.length > 0;
  const isCopied = !isListed && !hasPassphrase(planes);
  const paths = [
    ...(isListed ? [] : [RECIPIENTS_PATH]),
    ...(isCopied ? [BACKUP_KEYS_PATH] : []),
    ...[encryptedIdentityPath(spec)].filter((path) => newestHolder(planes, path) !== undefined),
  ];
  const targets = planes.filter((plane) => paths.some((path) => outdated(planes, path).includes(plane)));
  const what = isCopied ? 'the backup key, for root only,' : 'the backup encryption recipients';
  const isNew = paths.some((path) => newestHolder(planes, path) === undefined);
  const share: Step = {
    id: 'sealing-key',
    lane: 'sealing-key',
    title: `write ${what} to ${namesOf(targets)}`,
    why: isNew ? 'no control plane has a backup key yet' : 'the control planes differ',
    run: (ctx, { fleet }) => shareKey(ctx, fleet, planes, paths),
  };
  return [...(targets.length === 0 ? [] : [share]), ...unlockedCopySteps(planes)];
}

/** For a control plane that was off when the passphrase was set. */
function unlockedCopySteps(planes: readonly Plane[]): Step[] {
  const holders = hasPassphrase(planes) ? planes.filter(({ files }) => BACKUP_KEYS_PATH in files) : [];
  if (holders.length === 0) return [];
  const names = holders.map(({ name }) => name);
  return [
    {
      id: 'unlocked-key',
      lane: 'sealing-key',
      title: `move the unencrypted backup key from ${namesOf(holders)} to this host`,
      why: 'the key has a passphrase',
      run: (ctx, { fleet }) => removeKeyCopies(ctx, fleet, names),
    },
  ];
}

/** This host gets the keys first. */
export async function removeKeyCopies(ctx: Context, fleet: Fleet, names: readonly string[]): Promise<void> {
  const holders = names.map((name) => fleet.machine(name));
  await rescueKeyCopies(ctx, fleet.spec, await readKeyCopies(ctx, fleet, names));
  for (const holder of holders) await holder.exec(ctx, ['rm', '-f', BACKUP_KEYS_PATH]);
}

/** Fails if one of the machines does not respond. */
export async function readKeyCopies(
  ctx: Context,
  fleet: Fleet,
  names: readonly string[],
): Promise<readonly CreatedKey[]> {
  return (await Promise.all(names.map((name) => readKeyCopy(ctx, fleet.machine(name), fleet.spec.name)))).flat();
}

async function shareKey(ctx: Context, fleet: Fleet, planes: readonly Plane[], paths: readonly string[]): Promise<void> {
  const { spec } = fleet;
  const read = async (path: string) => {
    const holder = paths.includes(path) ? newestHolder(planes, path) : undefined;
    return holder && fleet.machine(holder.name).readFile(ctx, path);
  };
  const locked = await read(encryptedIdentityPath(spec));
  const wanted: RenderedFile[] = locked === undefined ? [] : [rootFile(encryptedIdentityPath(spec), locked)];
  if (paths.includes(RECIPIENTS_PATH)) {
    const content = await read(RECIPIENTS_PATH);
    const recipients = content
      ? linesOf(content)
      : [(await ensureIdentity(spec.name, cipherNameOf(spec), ctx)).recipient];
    wanted.push(
      ...(paths.includes(BACKUP_KEYS_PATH)
        ? await withPrivateKey(ctx, fleet, planes, recipients)
        : [recipientsFile(recipients)]),
    );
  }
  for (const { name, files } of planes) {
    const changed = wanted.filter(({ path, content }) => files[path]?.sha256 !== hash('sha256', content));
    if (changed.length > 0) await fleet.machine(name).writeFiles(ctx, changed);
  }
}

/** The keys, then the recipients. If the key is lost or on another host, new backups get a second one. */
async function withPrivateKey(
  ctx: Context,
  fleet: Fleet,
  planes: readonly Plane[],
  recipients: readonly string[],
): Promise<readonly RenderedFile[]> {
  const { spec } = fleet;
  const holders = planes.filter(({ files }) => BACKUP_KEYS_PATH in files).map(({ name }) => name);
  const isUsed = ({ recipient }: CreatedKey) => recipients.includes(recipient);
  const here = await findCreatedKeys(spec.name, cipherNameOf(spec), ctx);
  const keys = [...(await readKeyCopies(ctx, fleet, holders)), ...here.filter(isUsed)];
  if (keys.some(isUsed)) return [keyCopyFile(keys), recipientsFile(recipients)];
  const added = await addKey(spec.name, cipherNameOf(spec), ctx);
  ctx.emit('warning', {
    text: 'this host lacks the backup key, so new backups get a second one. Only the first key decrypts the existing backups; make a new one: quorate backup save',
    isLeftUndone: true,
  });
  return [keyCopyFile([...keys, added]), recipientsFile([...recipients, added.recipient])];
}

function linesOf(content: Uint8Array): string[] {
  return Buffer.from(content).toString().split('\n').filter(Boolean);
}
