// What CloudNativePG expects of a restore (internal/controller/cluster_restore.go).

import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { runScript } from '../../node/scripts/script.ts';
import type { StoredObject } from './catalogue.ts';
import { unlessUnreachable } from './claims.ts';
import { PAUSED } from './content.ts';
import { noted, type PlannedObject } from './planned.ts';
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
  const args = [`${location?.directory}/pgdata`];
  const asked = location && runScript(ctx, location.host, script, args, { allowFailure: true });
  const result = await asked?.catch(unlessUnreachable);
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
  return noted({ ...claim, body }, `it starts as a ${role}`);
}

/** Until its Services have their owner, the operator would delete them, and their addresses with them. */
function paused(cluster: StoredObject): StoredObject {
  const { annotations } = cluster.metadata;
  if (annotations?.[RECONCILIATION] !== undefined) return cluster;
  return withAnnotations(cluster, { ...annotations, [RECONCILIATION]: 'disabled', [PAUSED]: RECONCILIATION });
}

const instanceOf = (claim: PlannedObject): string => labelOf(claim, 'instanceName') ?? claim.object.metadata.name;

/** The instance that the user has named, or else the primary of the backup. `data`: the claims of the instances. */
function guess(cluster: PlannedObject, data: readonly PlannedObject[], confirmed: readonly string[]) {
  const { name, namespace } = cluster.object.metadata;
  const idOf = (claim: PlannedObject) => `${namespace}/${instanceOf(claim)}`;
  const named = data.filter((claim) => confirmed.includes(idOf(claim)));
  if (named.length > 1)
    throw new QuorateError('USAGE', `--confirm names more than one primary: ${named.map(idOf).join(', ')}`, {
      hint: 'name only the instance with the newest rows',
    });
  const [chosen = cluster] = [...named, ...data.filter((one) => labelOf(one, 'instanceRole') === 'primary'), ...data];
  const others = data.filter((claim) => claim !== chosen).map(idOf);
  const text = [
    `the volumes of CloudNativePG ${namespace}/${name} do not show its last primary: it starts from ${instanceOf(chosen)}, and loses the rows that this instance lacks`,
    ...(others.length === 0 ? [] : [`to start from another one, confirm ${others.join(' or ')} instead`]),
  ].join('; ');
  const irreversible = { effect: 'deletes-data', name: idOf(chosen), text: escapeControlCharacters(text) } as const;
  return { primary: instanceOf(chosen), irreversible };
}

/** `confirmed`: the names of --confirm. Throws USAGE. */
export async function withDatabases(
  ctx: Context,
  planned: readonly PlannedObject[],
  confirmed: readonly string[] = [],
): Promise<PlannedObject[]> {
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
    const known = primaryOf(instances);
    const isInDoubt = known === undefined && (instances.length > 1 || instances[0]?.role === 'standby');
    const guessed = isInDoubt ? guess(cluster, data, confirmed) : undefined;
    for (const claim of claims) changed.set(claim, withRole(claim, known ?? guessed?.primary));
    if (isNew) changed.set(cluster, { ...cluster, body: paused(cluster.body), irreversible: guessed?.irreversible });
  }
  return planned.map((one) => changed.get(one) ?? one);
}
