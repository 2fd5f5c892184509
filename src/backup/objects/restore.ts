// `quorate backup restore`: brings a namespace or single objects back, and leaves the rest of the cluster alone.
import { changeCluster } from '../../change/change-cluster.ts';
import { type DriverOptions, openCluster, openFleet } from '../../change/open-cluster.ts';
import { connectKube } from '../../cluster/kube/connect.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { type BackupApiOptions, withBackupApi } from './backup-api.ts';
import { type StoredObject, titleOf, type Unreadable } from './catalogue.ts';
import { type PlannedObject, planObjects } from './plan.ts';
import { prepared, rankOf } from './prepare.ts';
import { requireSelection, selectObjects, type Wanted } from './select.ts';
import { writeObjects } from './write.ts';

export interface ObjectResult extends Pick<PlannedObject, 'action' | 'fields' | 'data' | 'note' | 'lostAddress'> {
  readonly kind: string;
  readonly namespace?: string;
  readonly name: string;
  /** Why it was not written. */
  readonly error?: string;
}

export interface ObjectsReport {
  readonly cluster: string;
  readonly archive: string;
  readonly takenAt: string;
  readonly objects: readonly ObjectResult[];
  readonly unreadable: readonly Unreadable[];
  readonly dryRun: boolean;
}

export interface RestoreObjectsOptions extends BackupApiOptions, DriverOptions, Wanted {
  readonly overwrite?: boolean;
  /** Claims whose data is gone get new volumes. */
  readonly emptyVolumes?: boolean;
  readonly dryRun?: boolean;
  readonly confirm: (plan: ObjectsReport) => Promise<void>;
}

/** The decrypted backup is gone when this returns. */
function read(ctx: Context, fleet: Fleet, wanted: string, options: BackupApiOptions & Wanted) {
  return withBackupApi(ctx, fleet, wanted, options, async ({ api, archive, meta: { takenAt } }) => ({
    ...(await selectObjects(api, archive, options)),
    archive,
    takenAt,
  }));
}

/** Throws USAGE, OBJECT_NOT_FOUND, STILL_TERMINATING, VOLUME_DATA_GONE, LOCKED, and the errors of withBackupApi. */
export async function restoreObjects(
  ctx: Context,
  spec: ClusterSpec,
  wanted: string,
  options: RestoreObjectsOptions,
): Promise<ObjectsReport> {
  requireSelection(options, wanted);
  const fleet = openFleet(ctx, spec, options);
  const kube = await connectKube(ctx, fleet);
  const { objects, ...source } = await read(ctx, fleet, wanted, options);
  const { overwrite = false, dryRun = false } = options;
  const planned = await planObjects(ctx, { fleet, kube, overwrite }, objects);
  const report = (failures?: ReadonlyMap<PlannedObject, string>): ObjectsReport => ({
    ...{ cluster: spec.name, ...source, dryRun },
    objects: planned
      .filter((one) => !one.isNeeded || one.action !== 'keep' || one.note)
      .map((one) => resultOf(one, failures?.get(one))),
  });
  if (dryRun) return report();
  if (!options.emptyVolumes) refuseEmptyVolumes(planned);
  if (planned.some(({ action }) => action !== 'keep')) await options.confirm(report());
  const what = [options.namespace, ...options.names, 'from', source.archive].filter(Boolean).join(' ');
  return changeCluster(ctx, spec, { drivers: options.drivers, verb: 'backup restore', what }, async ({ alone }) =>
    report(
      await alone(await openCluster(ctx, spec, options), (own) => writeObjects(own, kube, planned, source.takenAt)),
    ),
  );
}

function resultOf(
  { object: { kind, metadata }, action, fields, data, note, lostAddress }: PlannedObject,
  error?: string,
): ObjectResult {
  return {
    action,
    kind,
    namespace: metadata.namespace,
    name: metadata.name,
    fields: fields?.length ? fields : undefined,
    data,
    note,
    lostAddress,
    error,
  };
}

function refuseEmptyVolumes(planned: readonly PlannedObject[]): void {
  const lost = planned
    .filter(({ data }) => data === 'gone')
    .map(({ object, note }) => `\n  ${titleOf(object)}: ${note}`);
  if (lost.length === 0) return;
  throw new QuorateError(
    'VOLUME_DATA_GONE',
    `nothing was changed, because pods would start on empty volumes:${lost.join('')}`,
  );
}

/** For `kubectl create`. Needs nothing of the cluster. Throws like restoreObjects. */
export async function exportObjects(
  ctx: Context,
  spec: ClusterSpec,
  wanted: string,
  options: BackupApiOptions & DriverOptions & Wanted & { readonly showSecrets?: boolean },
): Promise<{ readonly items: readonly StoredObject[]; readonly unreadable: readonly Unreadable[] }> {
  requireSelection(options, wanted);
  const { objects, unreadable } = await read(ctx, openFleet(ctx, spec, options), wanted, {
    ...options,
    isOfAnyCluster: true,
  });
  const warn = (what: string, left: readonly StoredObject[]) =>
    left.length > 0 && ctx.emit('warning', { text: `${what}: ${left.map(titleOf).join(', ')}` });
  const own = objects.flatMap(({ object, isNeeded }) => (isNeeded ? [] : [object]));
  const secrets = own.filter(({ kind }) => kind === 'Secret' && !options.showSecrets);
  warn('left out without --show-secrets', secrets);
  warn(
    'these wait for their old volumes, which only a restore into the cluster checks and binds',
    own.filter(({ kind }) => kind === 'PersistentVolumeClaim'),
  );
  const items = own.filter((one) => !secrets.includes(one)).map(prepared);
  return { items: items.sort((a, b) => rankOf(a) - rankOf(b)), unreadable };
}
