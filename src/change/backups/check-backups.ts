// Shows that new backup settings work, before the timer needs them.
import { hash } from 'node:crypto';
import { listBucket, rcloneErrorReason } from '../../backup-archive/bucket.ts';
import { runBackupUnit } from '../../backup-archive/run-unit.ts';
import type { Observation, OperatorFile } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import { lastLine } from '../../core/text.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { type RenderedFile, rootFile } from '../../node/file.ts';
import { bucketUrl } from '../../node/jobs/backup.ts';
import { BACKUP_PATH } from '../../node/jobs/backup-units.ts';
import { BACKUP_CONFIG_DIR, BUCKET_TRIED_PATH, S3_CA_PATH, S3_CREDENTIALS_PATH } from '../../node/paths.ts';
import type { ClusterSpec, S3Spec } from '../../spec/types.ts';
import { type RepairPhase, SERIAL_LANE, type Step } from '../plan/step.ts';
import { namesOf, type Plane, planesOf } from './backup-key.ts';

const TRY_TIMEOUT_MS = 180_000;

/** The last phase, so that a store that is down holds up no other work. */
export const checkBackups: RepairPhase = {
  id: 'check-backups',
  title: 'Check the backups',
  isImplied: 'follow-up',
  plan: (spec, observed) => {
    const planes = planesOf(spec, observed);
    const tries = bucketSteps(spec, observed, planes);
    return [...tries, ...planes.flatMap((plane) => repeatSteps(observed, plane, tries.length > 0))];
  },
};

/** The bucket may have been lost with the cluster's site, and the restore has succeeded all the same. */
export const checkBucketAfterRestore: RepairPhase = {
  ...checkBackups,
  plan: (spec, observed) =>
    bucketSteps(spec, observed, planesOf(spec, observed)).map((step) => ({
      ...step,
      explain: undefined,
      run: (ctx, tools) => step.run(ctx, tools).catch((error) => warnOf(ctx, error, 'STORE_UNREACHABLE')),
    })),
};

function bucketSteps(spec: ClusterSpec, observed: Observation, planes: readonly Plane[]): Step[] {
  const { s3 } = spec.etcd.snapshots;
  if (s3 === undefined || planes.length === 0) return [];
  const digestOf = (wanted: OperatorFile | undefined, path: string) =>
    wanted !== undefined && 'sha256' in wanted ? wanted.sha256 : planes[0]?.files[path]?.sha256;
  const credentials = digestOf(observed.backupCredentials, S3_CREDENTIALS_PATH);
  const ca = s3.caFile && digestOf(observed.backupCa, S3_CA_PATH);
  const settings = JSON.stringify([bucketUrl(s3), s3.region, credentials, ca, spec.proxy]);
  const mark = rootFile(BUCKET_TRIED_PATH, `${hash('sha256', settings)}\n`);
  if (planes.some(({ files }) => files[mark.path]?.sha256 === hash('sha256', mark.content))) return [];
  return [
    {
      id: 'try-bucket',
      lane: SERIAL_LANE,
      title: `write, read and delete a test file in bucket ${s3.bucket}, from ${namesOf(planes)}`,
      why: 'its settings have not been tried',
      // Only the control planes must reach the store, so this host's view is a warning.
      explain: (ctx) =>
        listBucket(ctx, s3, spec.name).then(
          () => [],
          (error) => (hasCode(error, 'STORE_UNREACHABLE') ? [{ warning: `from this host, ${messageOf(error)}` }] : []),
        ),
      run: (ctx, { fleet }) => tryBucket(ctx, fleet, s3, planes, mark),
    },
  ];
}

/** Throws STORE_UNREACHABLE. */
async function tryBucket(
  ctx: Context,
  fleet: Fleet,
  s3: S3Spec,
  planes: readonly Plane[],
  mark: RenderedFile,
): Promise<void> {
  const machines = planes.map(({ name }) => fleet.machine(name));
  const tryFrom = async (machine: Machine) => {
    // Otherwise a return to the former settings would count as tried.
    await machine.exec(ctx, ['rm', '-f', mark.path]);
    const options = { allowFailure: true, timeoutMs: TRY_TIMEOUT_MS };
    return { name: machine.name, ...(await machine.exec(ctx, [BACKUP_PATH, 'try_bucket'], options)) };
  };
  const results = await Promise.all(machines.map(tryFrom));
  const failed = results.filter(({ exitCode }) => exitCode !== 0);
  const bucket = `bucket ${s3.bucket} at ${s3.endpoint}`;
  if (failed[0] !== undefined) {
    const [names, reason] = [failed.map(({ name }) => name), lastLine(failed[0].stderr)];
    const { hint = 'check etcd.snapshots.s3, and the network to the store' } = rcloneErrorReason(reason);
    throw new QuorateError('STORE_UNREACHABLE', `${names.join(', ')} cannot store backups in ${bucket}: ${reason}`, {
      hint: `${hint}; then run: quorate up`,
      data: { machines: names },
    });
  }
  const undeleted = results.find(({ stdout }) => stdout.includes('cannot-delete'));
  if (undeleted !== undefined)
    ctx.emit('warning', { text: `expired backups cannot be deleted from ${bucket}: ${lastLine(undeleted.stderr)}` });
  for (const machine of machines) await machine.writeFiles(ctx, [mark]);
}

/** A failure with earlier settings says nothing about the present ones, and a new directory starts empty. */
function repeatSteps(observed: Observation, { name, files }: Plane, hasNewBucket: boolean): Step[] {
  const { backup: last, missingBackups = [] } = observed.machines[name]?.facts ?? {};
  if (last === undefined || (last.outcome !== 'failed' && !missingBackups.includes(last.archive ?? ''))) return [];
  // The attempt's time has whole seconds.
  const isChanged = Object.entries(files).some(
    ([path, { mtimeMs }]) => path.startsWith(`${BACKUP_CONFIG_DIR}/`) && mtimeMs >= Date.parse(last.lastAttempt) + 1000,
  );
  if (!isChanged && !hasNewBucket) return [];
  return [
    {
      id: `${name}/repeat-backup`,
      lane: SERIAL_LANE,
      machine: name,
      title: 'make a backup',
      why: `the last one ${last.outcome === 'failed' ? 'failed' : 'is gone'}, and the settings have changed`,
      run: async (ctx, { fleet }) => {
        await runBackupUnit(ctx, fleet.machine(name)).catch((error) => warnOf(ctx, error, 'BACKUP_FAILED'));
      },
    },
  ];
}

function warnOf(ctx: Context, error: unknown, code: 'STORE_UNREACHABLE' | 'BACKUP_FAILED'): void {
  if (!hasCode(error, code)) throw error;
  ctx.emit('warning', { text: messageOf(error), isLeftUndone: true });
}
