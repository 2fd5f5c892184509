// Compares objects of a backup with the cluster, and decides what happens to each.
import type { V1PersistentVolume } from '../../cluster/kube/api-types.ts';
import { type KubeClient, unlessMissing } from '../../cluster/kube/client.ts';
import { objectPath } from '../../cluster/kube/resources.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { shellQuote } from '../../core/text.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { objectsOf, type StoredObject, titleOf } from './catalogue.ts';
import { type Fate, fateOf } from './claims.ts';
import { changedFields, contentOf } from './content.ts';
import { addressesOf, addressRequest, prepared, rankOf, withAnnotations } from './prepare.ts';
import type { Selected } from './select.ts';

export interface PlannedObject extends Selected {
  /** rebind: a released volume is reserved for its claim again. */
  readonly action: 'create' | 'overwrite' | 'rebind' | 'keep';
  /** What is sent. */
  readonly body: StoredObject;
  readonly present?: StoredObject;
  /** In which the cluster's object differs. */
  readonly fields?: readonly string[];
  /** Of a claim. */
  readonly data?: Fate['data'];
  readonly note?: string;
  /** A Service's former address, which another Service has taken. */
  readonly lostAddress?: string;
}

export interface Planning {
  readonly fleet: Fleet;
  readonly kube: KubeClient;
  readonly overwrite: boolean;
}

/** Replacing these would detach data, or drop fields of objects that nobody asked for. */
const NEVER_OVERWRITTEN = /^(PersistentVolume|PersistentVolumeClaim|CustomResourceDefinition)$/;

const volumeNameOf = (claim: StoredObject | undefined) =>
  (claim?.spec as { volumeName?: string } | undefined)?.volumeName;

export function readPresent(kube: KubeClient, { served, object }: Selected): Promise<StoredObject | undefined> {
  return unlessMissing(kube.request<StoredObject>(`read ${titleOf(object)}`, objectPath(served, object.metadata)));
}

/** In the order of creation. Throws STILL_TERMINATING. */
export async function planObjects(
  ctx: Context,
  planning: Planning,
  selected: readonly Selected[],
): Promise<PlannedObject[]> {
  const compared = await mapLimit(selected, 4, async (one) =>
    compare(one, await readPresent(planning.kube, one), planning.overwrite),
  );
  refuseTerminating(compared);
  const planned = await withAddresses(planning.kube, await withVolumes(ctx, planning, compared));
  return planned.sort((a, b) => rankOf(a.object) - rankOf(b.object));
}

/** Pure. */
export function compare(selected: Selected, present: StoredObject | undefined, overwrite: boolean): PlannedObject {
  const { object, isNeeded } = selected;
  const body = prepared(object);
  if (present === undefined) return { ...selected, body, action: 'create' };
  const plain = (one: StoredObject) => JSON.parse(JSON.stringify(contentOf(one)));
  const isData = NEVER_OVERWRITTEN.test(object.kind);
  const fields =
    isData || isNeeded
      ? []
      : changedFields(plain(body), plain(prepared(present))).filter((path) => !/loadBalancerIPs|lbipam/.test(path));
  // Kubernetes creates this account, empty, with the namespace.
  const isBare =
    object.kind === 'ServiceAccount' && object.metadata.name === 'default' && !present.metadata.managedFields?.length;
  const action = fields.length > 0 && (overwrite || isBare) ? 'overwrite' : 'keep';
  return { ...selected, body, present, fields, action };
}

function refuseTerminating(planned: readonly PlannedObject[]): void {
  const { object, served } =
    planned.find(({ present, object }) => present?.metadata.deletionTimestamp && object.kind !== 'PersistentVolume') ??
    {};
  if (object === undefined || served === undefined) return;
  const { name, namespace } = object.metadata;
  const target = `${namespace ? `-n ${namespace} ` : ''}${shellQuote(`${served.id}/${name}`)}`;
  throw new QuorateError('STILL_TERMINATING', `${titleOf(object)} is still being deleted`, {
    hint: `run the same command after: quorate kubectl wait --for=delete ${target}`,
  });
}

async function withVolumes(
  ctx: Context,
  { fleet, kube }: Planning,
  planned: readonly PlannedObject[],
): Promise<PlannedObject[]> {
  const volumes = new Map(
    planned.flatMap((one) =>
      one.object.kind === 'PersistentVolume' ? [[one.object.metadata.name, one] as const] : [],
    ),
  );
  const others: PlannedObject[] = [];
  for (const one of planned.filter(({ object }) => object.kind !== 'PersistentVolume')) {
    const name = one.object.kind === 'PersistentVolumeClaim' ? volumeNameOf(one.object) : undefined;
    if (name === undefined) {
      others.push(one);
      continue;
    }
    const volume = volumes.get(name);
    volumes.delete(name);
    const fate =
      volumeNameOf(one.present) === name
        ? undefined
        : await fateOf(ctx, fleet, kube, one.object, volume?.object as V1PersistentVolume);
    others.push(...claimAndVolume(one, volume, fate));
  }
  return [...volumes.values(), ...others];
}

/** `fate`: undefined for a claim that still has its volume. Pure. */
export function claimAndVolume(
  claim: PlannedObject,
  volume: PlannedObject | undefined,
  fate: Fate | undefined,
): PlannedObject[] {
  if (fate === undefined) return [claim];
  if (claim.present !== undefined) {
    const way = fate.data === 'gone' ? '' : '; for the old data, delete this claim and run the command again';
    return [{ ...claim, note: `it has another volume than in the backup; ${fate.why}${way}` }];
  }
  const noted = { ...claim, data: fate.data, note: fate.why };
  if (fate.data === 'gone')
    return [{ ...noted, body: { ...claim.body, spec: { ...(claim.body.spec as object), volumeName: undefined } } }];
  return [noted, ...(volume ? [volume.present ? { ...volume, action: 'rebind' as const } : volume] : [])];
}

async function withAddresses(kube: KubeClient, planned: readonly PlannedObject[]): Promise<PlannedObject[]> {
  const hadAddress = ({ object, action }: PlannedObject) =>
    object.kind === 'Service' && action === 'create' && addressesOf(object).length > 0;
  const { served } = planned.find(hadAddress) ?? {};
  const users = new Map<string, string>();
  for await (const service of served ? objectsOf(kube, served) : [])
    for (const address of addressesOf(service)) users.set(address, titleOf(service));
  return planned.map((one) => {
    if (!hadAddress(one)) return one;
    const [addresses, request] = [addressesOf(one.object), addressRequest(one.object)];
    const taken = addresses.find((address) => users.has(address));
    if (taken !== undefined)
      return { ...one, lostAddress: taken, note: `its address ${taken} has gone to ${users.get(taken)}` };
    if (request === undefined) return { ...one, note: `its address was ${addresses.join(', ')}` };
    const body = withAnnotations(one.body, { ...one.body.metadata.annotations, ...request });
    return { ...one, body, note: `it asks for its address ${addresses.join(', ')}` };
  });
}
