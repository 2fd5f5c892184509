// `quorate restore`: replaces the state of the cluster with that of a backup, whatever its machines contain now.

import { type ArchiveMeta, CLUSTER_ENTRY } from '../backup-archive/format.ts';
import { checkBucketAfterRestore } from '../change/backups/check-backups.ts';
import { type ChangeOptions, type ChangeReport, changeCluster } from '../change/engine/change-cluster.ts';
import { MACHINES_ONLY } from '../change/engine/pass.ts';
import { openFleet } from '../change/open/open-fleet.ts';
import type { ChangePlan } from '../change/plan/change-plan.ts';
import type { Phase } from '../change/plan/step.ts';
import { learnedFrom } from '../change/recovery/rewind/learned.ts';
import { newEtcdToken } from '../change/recovery/rewind/member-data.ts';
import { type RewindReport, rewindReportOf } from '../change/recovery/rewind/phases.ts';
import { recordEnd, recordStage } from '../change/recovery/rewind/progress.ts';
import { finishChange } from '../change/up/finish-change.ts';
import { formCluster } from '../change/up/form-cluster.ts';
import { prepareHost } from '../change/up/prepare-host.ts';
import { prepareMachines } from '../change/up/prepare-machines.ts';
import { returnMachines } from '../change/up/return-nodes.ts';
import { rollWorkers } from '../change/up/roll-workers.ts';
import { startMachines } from '../change/up/start-machines.ts';
import { checkRestoredVolumes } from '../change/volumes/guard-volumes.ts';
import { readNamedCas } from '../cluster/certificates/files.ts';
import { observe } from '../cluster/observe/observe.ts';
import type { Context } from '../core/context.ts';
import { messageOf, QuorateError } from '../core/errors.ts';
import { createFile } from '../core/files/atomic-file.ts';
import { type Ca, createCa } from '../pki/certificate.ts';
import { chainFileOf, chainOf, isGenerated } from '../pki/chain.ts';
import { certificatesIn } from '../pki/inspect.ts';
import { CA_COMMON_NAMES, CA_NAMES, certificatePath, chainPath, keyPath, SHARED_PATHS } from '../pki/names.ts';
import { encryptionPrefix } from '../pki/rotation.ts';
import { parseSharedMaterial, type SharedMaterial } from '../pki/shared.ts';
import { asArchived } from '../spec/omitted-fields.ts';
import { isOurs } from '../spec/owners.ts';
import { migrateStoredFile } from '../spec/stored-file.ts';
import { type ClusterSpec, etcdMachines } from '../spec/types.ts';
import { parseVersion } from '../spec/versions/versions.ts';
import { parseYamlData } from '../spec/yaml/edit.ts';
import { findBackup, type OpenBackup, type OpenBackupOptions, withOpenBackup } from './open-backup.ts';
import { withRevocations } from './restore/access.ts';
import { replaceOldAddresses, restartMovedPods } from './restore/addresses.ts';
import { continueBackups } from './restore/continue-backups.ts';
import { compareData, restoreMembers } from './restore/etcd.ts';
import { fenceControlPlanes, newRevision } from './restore/fence.ts';
import { beginRestore, type ChosenBackup, pinnedLatest, unlessContinued } from './restore/resume.ts';
import { rewindPhases } from './restore/rewind.ts';
import { withStageOfRestore } from './restore/stage.ts';
import { resumeNodes, startApiServers, verifyRestore } from './restore/start.ts';
import { planKubeadmRestore } from './restore-kubeadm/plan.ts';

export interface RestoreOptions extends ChangeOptions {
  readonly keys: OpenBackupOptions;
  /** When the command began; default: now. */
  readonly startedMs?: number;
}

export interface RestoreReport extends ChangeReport, RewindReport {
  /** When the snapshot was taken. Later changes are lost. */
  readonly takenAt: string;
  /** From the start of the command until the endpoint answered. */
  readonly apiReadyMs: number;
  /** The etcd revision of the backup. */
  readonly revision: number;
  /** The revision at which the cluster continues: `revision` plus `bump`. */
  readonly restoredRevision: number;
  readonly bump: number;
  readonly keys: number;
  readonly contentHash: string;
  /** The run has only finished an interrupted restore, and has kept the writes since that restore's API started. */
  readonly isContinued?: true;
  /** Only for a kubeadm cluster: where the replaced data is, and what is left to its owner. */
  readonly notes?: readonly string[];
}

/**
 * An interrupted run is finished when called again. Throws what withOpenBackup throws, ARCHIVE_VERSION,
 * RESTORE_UNFINISHED and MACHINE_UNREACHABLE before it changes anything; then RESTORE_UNPROVED, and changeCluster's
 * errors.
 */
export async function restoreBackup(
  ctx: Context,
  written: ClusterSpec,
  wanted: string,
  { keys, startedMs = Date.now(), ...options }: RestoreOptions,
): Promise<RestoreReport> {
  const holders = openFleet(ctx, written, options);
  const wasLatest = wanted === 'latest';
  const found = await findBackup(
    ctx,
    holders,
    wasLatest ? pinnedLatest(await observe(ctx, holders, MACHINES_ONLY)) : wanted,
  );
  return withOpenBackup(ctx, holders, found, keys, async (backup) => {
    const { meta } = backup;
    const chosen = { found, meta, wasLatest };
    requireSameBuilder(written, backup);
    const spec = asArchived(written, parseYamlData(archivedFile(backup)));
    const fleet = spec === written ? holders : openFleet(ctx, spec, options);
    const etcdToken = newEtcdToken(spec.name);
    const own = backup.machines === undefined ? await ownPlan(ctx, spec, backup, chosen, etcdToken) : undefined;
    return changeCluster(ctx, spec, { ...options, verb: 'restore' }, async ({ apply }) => {
      const observed = await observe(ctx, fleet, MACHINES_ONLY);
      const { plan, notes } =
        own ?? (await planKubeadmRestore(ctx, fleet, observed, backup, chosen, etcdToken, keys.bundle));
      const staged = await withStageOfRestore(spec, observed, backup);
      const whole = staged === spec ? fleet : openFleet(ctx, staged, options);
      const cluster = { fleet: whole, observed };
      const { report, results } = await apply(cluster, await withRevocations(ctx, fleet, observed, backup, plan));
      const { apiReadyAtMs = Date.now(), raisedRevision } = learnedFrom(results);
      const restoredRevision = newRevision(backup, results);
      return {
        ...report,
        takenAt: meta.takenAt,
        apiReadyMs: apiReadyAtMs - startedMs,
        revision: meta.revision,
        restoredRevision,
        bump: restoredRevision - meta.revision,
        keys: meta.keys,
        contentHash: meta.contentHash,
        ...rewindReportOf(results),
        ...(raisedRevision !== undefined && { isContinued: true as const }),
        ...(notes === undefined ? {} : { notes }),
      };
    });
  });
}

function archivedFile({ files }: OpenBackup): string {
  return migrateStoredFile(Buffer.from(files.get(CLUSTER_ENTRY) ?? '').toString());
}

async function ownPlan(
  ctx: Context,
  spec: ClusterSpec,
  backup: OpenBackup,
  chosen: ChosenBackup,
  etcdToken: string,
): Promise<{ readonly plan: ChangePlan; readonly notes?: undefined }> {
  const { meta, snapshotPath, label } = backup;
  requireNearVersion(spec, meta);
  const material = await archivedKeys(ctx, spec, backup);
  requireApprovedSecrets(spec, material);
  const source = { meta, snapshotPath, label, material, etcdToken };
  const members = etcdMachines(spec).map(({ name }) => name);
  const rewind = rewindPhases(backup, members);
  const begin = beginRestore(chosen, members);
  const phases: readonly Phase[] = [
    begin,
    prepareHost,
    startMachines,
    { ...begin, isRepeat: true },
    ...unlessContinued(meta, [fenceControlPlanes(source)]),
    replaceOldAddresses,
    // The API is fenced, so there is nothing to ask.
    { ...prepareMachines, needs: undefined },
    ...unlessContinued(meta, [restoreMembers(source), compareData(source), ...rewind.beforeApi]),
    recordStage('api-started', (results) => newRevision(source, results)),
    startApiServers(source),
    checkRestoredVolumes(meta.takenAt),
    resumeNodes(source),
    ...rewind.afterNodes,
    continueBackups(backup),
    recordStage('checks'),
  ];
  const rest = [
    formCluster,
    restartMovedPods,
    returnMachines,
    rollWorkers,
    finishChange,
    checkBucketAfterRestore,
    ...rewind.atEnd,
    verifyRestore(source),
    recordEnd,
  ];
  return { plan: { phases, rest, mode: 'recovery' } };
}

/** Neither kind of backup has what the other kind of cluster needs. Throws WRONG_CLUSTER. */
function requireSameBuilder(spec: ClusterSpec, { machines }: OpenBackup): void {
  const isOwn = machines === undefined;
  if (isOwn === isOurs(spec, 'control-plane')) return;
  const text = isOwn
    ? 'the backup is from a cluster that quorate built, but cluster.yaml describes an adopted one'
    : 'the backup is from an adopted cluster, but cluster.yaml has no spec.adopted';
  throw new QuorateError('WRONG_CLUSTER', text, {
    hint: "get the backup's own file: quorate restore ARCHIVE --write-spec restored.yaml",
  });
}

/** Kubernetes reads the data of the same minor version, and of the one before. Throws ARCHIVE_VERSION. */
function requireNearVersion(spec: ClusterSpec, meta: ArchiveMeta): void {
  const [was, is] = [parseVersion(meta.kubernetesVersion), parseVersion(spec.kubernetesVersion)];
  if (was === undefined || is === undefined) return;
  const steps = is.minor - was.minor;
  if (was.major === is.major && (steps === 0 || steps === 1)) return;
  const text = `the backup is from Kubernetes ${meta.kubernetesVersion}, but cluster.yaml asks for ${spec.kubernetesVersion}`;
  throw new QuorateError('ARCHIVE_VERSION', text, {
    hint: `restore with kubernetesVersion ${meta.kubernetesVersion}, then upgrade`,
  });
}

/** A restored cluster goes on encrypting Secrets as the backup did. Throws WRONG_CLUSTER. */
export function requireApprovedSecrets(
  { fips }: Pick<ClusterSpec, 'fips'>,
  { encryptionConfig }: SharedMaterial,
): void {
  if (!fips || encryptionPrefix(encryptionConfig).startsWith('k8s:enc:aescbc:')) return;
  throw new QuorateError(
    'WRONG_CLUSTER',
    'the backup is from a cluster without fips: FIPS 140-3 does not approve the encryption of its Secrets',
    {
      hint: 'remove spec.fips from cluster.yaml, or use another backup: quorate backup list',
    },
  );
}

/** The CAs and keys in the backup. Throws PKI_LOST, PKI_INVALID. */
export async function archivedKeys(
  ctx: Context,
  spec: ClusterSpec,
  { files }: Pick<OpenBackup, 'files'>,
): Promise<SharedMaterial> {
  const textOf = (path: string) => Buffer.from(files.get(path.slice(1)) ?? '').toString();
  const found: Record<string, string | undefined> = Object.fromEntries(
    SHARED_PATHS.map((path) => [path, textOf(path)]),
  );
  for (const name of CA_NAMES) {
    // During a rotation a file has two CAs, the signing CA first. The cluster continues with the signing CA.
    const [signing = ''] = certificatesIn(textOf(certificatePath(name)));
    found[certificatePath(name)] = signing;
    found[chainPath(name)] = chainFileOf(chainOf(signing, textOf(chainPath(name))));
  }
  if (found[keyPath('etcd/ca')] === '') {
    const etcd = await newEtcdCa(ctx, spec, textOf(certificatePath('etcd/ca')));
    found[certificatePath('etcd/ca')] = etcd.certificate;
    found[keyPath('etcd/ca')] = etcd.privateKey;
    found[chainPath('etcd/ca')] = etcd.chain;
  }
  return parseSharedMaterial(found, ctx);
}

/** A backup of external etcd lacks the etcd CA key. Files that are missing must not stop a restore. */
async function newEtcdCa(ctx: Context, spec: ClusterSpec, archived: string): Promise<Ca> {
  let why = 'cluster.yaml has no spec.pki.etcdCA';
  try {
    const { 'etcd/ca': named } = await readNamedCas({ ...spec, pki: { etcdCA: spec.pki?.etcdCA } });
    if (named !== undefined) return named;
  } catch (error) {
    why = messageOf(error);
  }
  if (!isGenerated('etcd/ca', archived)) {
    const text = `etcd gets a self-signed CA, because the backup lacks the key of yours, and ${why}`;
    ctx.emit('warning', { text: `${text}; to return to yours later: quorate certs rotate-ca` });
  }
  return createCa(CA_COMMON_NAMES['etcd/ca'], Date.now());
}

export interface WrittenSpec {
  readonly path: string;
  /** When the backup was made: 2026-11-21T11:45:00Z. */
  readonly takenAt: string;
}

/** Writes the cluster.yaml of a backup to a new file. Throws FILE_EXISTS, and withOpenBackup's errors. */
export async function writeArchivedSpec(
  ctx: Context,
  spec: ClusterSpec,
  wanted: string,
  keys: OpenBackupOptions,
  path: string,
): Promise<WrittenSpec> {
  const fleet = openFleet(ctx, spec);
  const found = await findBackup(ctx, fleet, wanted);
  const write = async (backup: OpenBackup) => {
    try {
      await createFile(path, archivedFile(backup));
      return { path, takenAt: backup.meta.takenAt };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
      throw new QuorateError('FILE_EXISTS', `${path} already exists`, {
        hint: 'choose a path that does not exist yet',
      });
    }
  };
  // Without its file, only the backup knows the name of the cluster.
  return withOpenBackup(ctx, fleet, found, keys, write, { isOfAnyCluster: true });
}
