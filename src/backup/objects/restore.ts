// `quorate backup restore`: brings a namespace or single objects back, and leaves the rest of the cluster alone.

import { changeCluster } from '../../change/engine/change-cluster.ts';
import { openCluster } from '../../change/open/open-cluster.ts';
import { type DriverOptions, openFleet } from '../../change/open/open-fleet.ts';
import { Evidence, type Irreversible } from '../../change/plan/irreversible.ts';
import { connectKube } from '../../cluster/kube/connect.ts';
import { hasEnforcer } from '../../cluster/network/unenforced-policies.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { type Timeout, unscaled } from '../../core/time/time-factor.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { withAccess, withoutRevoked } from './access.ts';
import { type BackupApiOptions, withBackupApi } from './backup-api.ts';
import { type StoredObject, titleOf, type Unreadable } from './catalogue.ts';
import { type NewerVolume, newerVolumes } from './newer-volumes.ts';
import { compare, planObjects } from './plan.ts';
import { isWritten, type PlannedObject, type Restore } from './planned.ts';
import { isToken, rankOf } from './prepare.ts';
import { awaitReadiness, type Readiness } from './readiness.ts';
import { withRevisions } from './revisions.ts';
import { requireSelection, type Selected, selectObjects, type Wanted } from './select.ts';
import { refuseLostIsolation } from './side-effects.ts';
import { contentNameOf } from './snapshots.ts';
import { withDifferences } from './verify.ts';
import { writeObjects } from './write.ts';

type Reported =
  'action' | 'fields' | 'differs' | 'data' | 'note' | 'isWarning' | 'lostAddress' | 'irreversible' | 'error';

export interface ObjectResult extends Pick<PlannedObject, Reported> {
  readonly kind: string;
  readonly namespace?: string;
  readonly name: string;
}

export interface ObjectsReport {
  readonly cluster: string;
  readonly archive: string;
  readonly takenAt: string;
  readonly objects: readonly ObjectResult[];
  /** In the backup, missing in the cluster, and not restored. */
  readonly skipped: readonly ObjectResult[];
  readonly newerVolumes: readonly NewerVolume[];
  /** Absent if the command did not wait. */
  readonly readiness?: readonly Readiness[];
  readonly unreadable: readonly Unreadable[];
  readonly dryRun: boolean;
}

export interface RestoreObjectsOptions extends BackupApiOptions, DriverOptions, Wanted {
  readonly overwrite?: boolean;
  /** Claims whose data is gone get new volumes. */
  readonly emptyVolumes?: boolean;
  readonly dryRun?: boolean;
  /** For the restored workloads. */
  readonly wait?: Timeout;
  /** The names of --confirm. */
  readonly confirmed?: readonly string[];
  readonly confirm: (plan: ObjectsReport, evidence: Evidence) => Promise<void>;
}

/** The decrypted backup is gone when this returns. */
function read(ctx: Context, fleet: Fleet, wanted: string, options: BackupApiOptions & Wanted) {
  return withBackupApi(ctx, fleet, wanted, options, async ({ api, archive, meta: { takenAt } }) => {
    const selected = await selectObjects(api, archive, options);
    const hasPolicies = selected.objects.some(({ object }) => object.kind === 'NetworkPolicy');
    return { ...selected, archive, takenAt, wasEnforced: hasPolicies && (await hasEnforcer(api)) };
  });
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
  const { objects, wasEnforced, ...source } = await read(ctx, fleet, wanted, options);
  const { overwrite = false, dryRun = false, confirmed } = options;
  const restore: Restore = { fleet, kube, overwrite, confirmed, takenAt: source.takenAt };
  const planned = await planObjects(ctx, restore, objects);
  if (wasEnforced) await refuseLostIsolation(restore, planned);
  const about = { cluster: spec.name, ...source, dryRun, newerVolumes: await newerVolumes(ctx, restore, objects) };
  const plan = { ...about, ...resultsOf(planned) };
  if (dryRun) return plan;
  if (!options.emptyVolumes) refuseEmptyVolumes(planned);
  const evidence = new Evidence();
  if (planned.some(isWritten)) await options.confirm(plan, evidence);
  evidence.agree(irreversibleOf(plan));
  const what = [options.namespace, ...options.names, 'from', source.archive].filter(Boolean).join(' ');
  const settings = { drivers: options.drivers, verb: 'backup restore', what };
  const written = await changeCluster(ctx, spec, settings, async ({ alone }) =>
    // Somebody may have revoked access while the plan was shown.
    alone(await openCluster(ctx, spec, options), async (own) =>
      writeObjects(own, restore, await withoutRevoked(own, restore, planned)),
    ),
  );
  // Without the lock, so that others can repair what the workloads wait for. A failure is reported at once.
  const wait = options.wait && written.some(({ error }) => error !== undefined) ? unscaled(0) : options.wait;
  const readiness = wait === undefined ? undefined : await awaitReadiness(ctx, restore, written, wait);
  return { ...about, ...resultsOf(await withDifferences(restore, written)), readiness };
}

export function irreversibleOf({ objects }: Pick<ObjectsReport, 'objects'>): readonly Irreversible[] {
  return objects.flatMap(({ irreversible }) => irreversible ?? []);
}

/** Pure. */
export function resultsOf(planned: readonly PlannedObject[]): Pick<ObjectsReport, 'objects' | 'skipped'> {
  const all = planned.filter((one) => !one.isNeeded || one.action !== 'keep' || one.note).map(resultOf);
  return {
    objects: all.filter(({ action }) => action !== 'skip'),
    skipped: all.filter(({ action }) => action === 'skip'),
  };
}

function resultOf(one: PlannedObject): ObjectResult {
  const { object, action, data, note, isWarning, lostAddress, irreversible, error } = one;
  const { namespace, name } = object.metadata;
  const [fields, differs] = [one.fields, one.differs].map((paths) => (paths?.length ? paths : undefined));
  return {
    action,
    kind: object.kind,
    namespace,
    name,
    fields,
    differs,
    data,
    note,
    isWarning,
    lostAddress,
    irreversible,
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
  return { items: exported(ctx, objects, options.showSecrets), unreadable };
}

/** Warns of what it leaves out or changes. */
export function exported(ctx: Context, selected: readonly Selected[], showSecrets = false): StoredObject[] {
  const warn = (what: string, left: readonly PlannedObject[]) =>
    left.length > 0 &&
    ctx.emit('warning', { text: `${what}: ${left.map(({ object }) => titleOf(object)).join(', ')}` });
  const compared = selected.flatMap((one) => (one.isNeeded ? [] : compare(one, undefined, false)));
  const all = withRevisions(compared.map((one) => withAccess(one, { revoked: [], alive: [] })));
  for (const { object, action, note, isWarning } of all)
    if (isWarning)
      ctx.emit('warning', { text: `${titleOf(object)}${action === 'skip' ? ' is left out' : ''}: ${note}` });
  const own = all.filter(isWritten);
  const secrets = own.filter(({ served }) => served.id === 'secrets' && !showSecrets);
  const snapshots = own.filter((one) => contentNameOf(one) !== undefined);
  const claims = own.filter(({ served }) => served.id === 'persistentvolumeclaims');
  const tokens = own.filter(({ object }) => isToken(object) && showSecrets);
  warn('these get new tokens', tokens);
  warn(
    'their controllers may update these older pods',
    own.filter((one) => one.revisionOf && one.served.id === 'pods'),
  );
  warn('left out without --show-secrets', secrets);
  warn('left out, because only a restore into the cluster binds them to their old data', snapshots);
  warn('these wait for their old volumes, which only a restore into the cluster checks and binds', claims);
  const items = own.flatMap((one) => (secrets.includes(one) || snapshots.includes(one) ? [] : one.body));
  return items.sort((a, b) => rankOf(a) - rankOf(b));
}
