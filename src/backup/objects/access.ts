// A restore of objects gives access back only if it was not revoked.
import { GROUP_PREFIX, grantIn, readGrantNames } from '../../cluster/kube/access/access.ts';
import { readRevocations } from '../../cluster/kube/access/revocations.ts';
import { TOKEN_PREFIX } from '../../cluster/kube/access/tokens.ts';
import type { Context } from '../../core/context.ts';
import { isWritten, noted, type PlannedObject, type Restore, warned } from './planned.ts';

export interface KnownAccess {
  readonly revoked: readonly string[];
  /** The grants of which the cluster still has a binding or the anchor. */
  readonly alive: readonly string[];
}

const isGrant = ({ object }: PlannedObject): boolean =>
  /^(Cluster)?RoleBinding$/.test(object.kind) && object.metadata.name.startsWith(GROUP_PREFIX);
const isJoinToken = ({ object }: PlannedObject): boolean =>
  object.kind === 'Secret' && object.metadata.name.startsWith(TOKEN_PREFIX);
const givesAccess = (one: PlannedObject): boolean => isWritten(one) && (isGrant(one) || isJoinToken(one));

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function withoutRevoked(
  ctx: Context,
  { fleet, kube }: Restore,
  planned: readonly PlannedObject[],
): Promise<PlannedObject[]> {
  if (!planned.some(givesAccess)) return [...planned];
  const [{ revoked }, alive] = await Promise.all([readRevocations(ctx, fleet), readGrantNames(kube)]);
  return planned.map((one) => withAccess(one, { revoked, alive }));
}

/** Pure and idempotent. */
export function withAccess(one: PlannedObject, { revoked, alive }: KnownAccess): PlannedObject {
  if (!givesAccess(one)) return one;
  const { name, annotations } = one.object.metadata;
  const skipped = { ...one, action: 'skip', note: undefined, isWarning: undefined } as const;
  if (revoked.includes(name)) return noted(skipped, 'it was revoked');
  if (!isGrant(one)) return one;
  const { user = name, expires = Number.POSITIVE_INFINITY } = grantIn(annotations) ?? {};
  if (expires <= Date.now()) return noted(skipped, 'its certificate has expired');
  if (!alive.includes(name) && !one.isNamed)
    return warned(skipped, `${user} may have been revoked; if not, restore ${one.object.kind.toLowerCase()}/${name}`);
  const text = `${user} gets access again${alive.includes(name) ? '' : ', and may have been revoked'}`;
  return one.isWarning ? one : warned(one, text);
}
