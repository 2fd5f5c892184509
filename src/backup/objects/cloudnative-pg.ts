// What CloudNativePG expects of a restore (internal/controller/cluster_restore.go).
import type { Context } from '../../core/context.ts';
import { renderScript } from '../../node/scripts/script.ts';
import type { StoredObject } from './catalogue.ts';
import { unlessUnreachable } from './claims.ts';
import { PAUSED } from './content.ts';
import { noted, type PlannedObject, warned } from './planned.ts';
import script from './postgres-role.sh';
import { withAnnotations } from './prepare.ts';

const RECONCILIATION = 'cnpg.io/reconciliationLoop';

const labelOf = ({ object }: PlannedObject, name: string): string | undefined =>
  object.metadata.labels?.[`cnpg.io/${name}`];

export interface Instance {
  readonly name: string;
  /** Undefined if its data could not be read. */
  readonly role?: 'primary' | 'standby';
  readonly timeline?: number;
}

/** After a failover, the former primary looks like one until it starts again. Undefined if in doubt. Pure. */
export function primaryOf(instances: readonly Instance[]): string | undefined {
  if (instances.some(({ role }) => role === undefined)) return undefined;
  const newest = Math.max(...instances.map(({ timeline = 0 }) => timeline));
  const primaries = instances.filter(({ role, timeline }) => role === 'primary' && timeline === newest);
  return primaries.length === 1 ? primaries[0]?.name : undefined;
}

async function readInstance(ctx: Context, { object, location }: PlannedObject): Promise<Instance> {
  const directory = `${location?.keptPath ?? location?.volume.path}/pgdata`;
  const result = await location?.host
    .exec(ctx, ['sh', '-c', renderScript(script), 'postgres-role', directory], { allowFailure: true })
    .catch(unlessUnreachable);
  const [, role, timeline] = /^(primary|standby) +(\d+)\s*$/.exec(result?.stdout ?? '') ?? [];
  return { name: object.metadata.name, role: role as Instance['role'], timeline: Number(timeline ?? 0) };
}

/** The operator promotes the instance whose claim is labelled primary, and rewinds the others to it. */
function withRole(claim: PlannedObject, primary: string | undefined): PlannedObject {
  if (claim.action !== 'create') return claim;
  // It would take an empty claim for a database.
  if (claim.data === 'gone') return noted({ ...claim, action: 'skip' }, 'the operator creates a new instance');
  const role = labelOf(claim, 'instanceName') === primary ? 'primary' : 'replica';
  if (primary === undefined || role === labelOf(claim, 'instanceRole')) return claim;
  const labels = { ...claim.body.metadata.labels, role, 'cnpg.io/instanceRole': role };
  const body = { ...claim.body, metadata: { ...claim.body.metadata, labels } };
  return noted({ ...claim, body }, `its data has become that of a ${role}`);
}

/** Until its Services have their owner, the operator would delete them, and their addresses with them. */
function paused(cluster: StoredObject): StoredObject {
  const { annotations } = cluster.metadata;
  if (annotations?.[RECONCILIATION] !== undefined) return cluster;
  return withAnnotations(cluster, { ...annotations, [RECONCILIATION]: 'disabled', [PAUSED]: RECONCILIATION });
}

const IN_DOUBT =
  'its volumes do not show which instance was the last primary; if that changed after the backup, rows that the former primary lacks are lost';

export async function withDatabases(ctx: Context, planned: readonly PlannedObject[]): Promise<PlannedObject[]> {
  const changed = new Map<PlannedObject, PlannedObject>();
  for (const cluster of planned) {
    if (cluster.served.id !== 'clusters.postgresql.cnpg.io' || cluster.action === 'skip') continue;
    const { name, namespace } = cluster.object.metadata;
    const claims = planned.filter(
      (one) =>
        one.served.id === 'persistentvolumeclaims' &&
        one.object.metadata.namespace === namespace &&
        labelOf(one, 'cluster') === name,
    );
    const data = claims.filter((one) => labelOf(one, 'pvcRole') === 'PG_DATA' && one.data !== 'gone');
    const isNew = cluster.action === 'create';
    const instances = isNew ? await Promise.all(data.map((one) => readInstance(ctx, one))) : [];
    const primary = primaryOf(instances);
    for (const claim of claims) changed.set(claim, withRole(claim, primary));
    const isInDoubt = primary === undefined && (instances.length > 1 || instances[0]?.role === 'standby');
    const held = { ...cluster, body: paused(cluster.body) };
    if (isNew) changed.set(cluster, isInDoubt ? warned(held, IN_DOUBT) : held);
  }
  return planned.map((one) => changed.get(one) ?? one);
}
