// Keeps objects from acting again unasked, and names those that come back with another meaning.
import { type KubeClient, unlessMissing } from '../../cluster/kube/client.ts';
import { hasEnforcer } from '../../cluster/network/unenforced-policies.ts';
import { QuorateError } from '../../core/errors.ts';
import { parseJson, shellJoin } from '../../core/text.ts';
import { refusesNewPolicies, UNENFORCED_POLICY_HINT } from '../../node/addons/refuse-policies.ts';
import { controllerOf, type StoredObject, titleOf } from './catalogue.ts';
import { isWritten, noted, type PlannedObject, type Restore, warned } from './planned.ts';
import { isToken, withAnnotations, withSpec } from './prepare.ts';
import { contentNameOf } from './snapshots.ts';
import { hasFinished, isTask } from './tasks.ts';

/** To name an object is to ask for it. Pure. */
export function withoutRerun(one: PlannedObject): PlannedObject {
  const { served, object, body, isNamed } = one;
  if (one.action !== 'create' || one.isNeeded) return one;
  const skipped = { ...one, action: 'skip' } as const;
  // A claim that a pod still used has its data.
  if (object.metadata.deletionTimestamp !== undefined && served.id !== 'persistentvolumeclaims' && !isNamed)
    return noted(skipped, 'it was being deleted');
  const isOver = hasFinished(object);
  if (!(isTask(served, object) || (served.id === 'pods' && isOver)) || contentNameOf(one) !== undefined) return one;
  // Its status comes back with it.
  if (isOver && body.status !== undefined) return one;
  if (!isOver && (object.spec as { suspend?: unknown } | undefined)?.suspend === true) return one;
  if (isNamed) return warned(one, 'it runs again from the start');
  if (isOver) return noted(skipped, 'it had finished');
  // An operator would wait for its suspended Job for ever.
  if (served.id === 'jobs.batch' && controllerOf(object) === undefined) return suspended(one);
  return warned(skipped, `it would run again; for that, restore ${served.id}/${object.metadata.name}`);
}

export function suspended(one: PlannedObject): PlannedObject {
  const { namespace = '', name } = one.object.metadata;
  const resume = ['quorate', 'kubectl', '-n', namespace, 'patch', `job/${name}`, '-p', '{"spec":{"suspend":false}}'];
  return warned(
    { ...one, body: withSpec(one.body, { suspend: true }) },
    `suspended, because it was running; to run it again from the start: ${shellJoin(resume)}`,
  );
}

const tokenOf = (secret: StoredObject | undefined): string =>
  Buffer.from((secret?.data as { token?: string } | undefined)?.token ?? '', 'base64').toString();

/** A token names the UID of its ServiceAccount, and the key that signed it. */
async function isStillValid(kube: KubeClient, secret: StoredObject): Promise<boolean> {
  const { namespace = '', annotations = {} } = secret.metadata;
  const [name = '', uid] = ['name', 'uid'].map((key) => annotations[`kubernetes.io/service-account.${key}`]);
  const account = await unlessMissing(kube.get('ServiceAccount', { namespace, name }));
  if (account === undefined || account.metadata?.uid !== uid) return false;
  const header = parseJson(Buffer.from(tokenOf(secret).replace(/\..*/, ''), 'base64url').toString());
  const signers = await unlessMissing(
    kube.request<{ keys: { kid: string }[] }>('read the token keys', '/openid/v1/jwks', { headers: { accept: '*/*' } }),
  );
  return signers?.keys.some(({ kid }) => kid === (header as { kid?: string } | undefined)?.kid) === true;
}

export async function withToken(kube: KubeClient, one: PlannedObject): Promise<PlannedObject> {
  const { object, present, action } = one;
  if (!isToken(object) || action === 'skip' || tokenOf(present) === tokenOf(object)) return one;
  if (action !== 'create' || !(await isStillValid(kube, object))) return warned(one, 'new token: replace its copies');
  // Deleting its Secret is how a token is revoked.
  if (!one.isNamed)
    return warned(
      one,
      `new token, because the old one may have been revoked; for the old one, delete this Secret and restore secret/${object.metadata.name}`,
    );
  const body = { ...withAnnotations(one.body, object.metadata.annotations), data: object.data };
  return warned({ ...one, body }, 'its old token is valid again');
}

function pathsOf(value: unknown, wanted: ReadonlySet<unknown>, path = ''): string[] {
  if (typeof value !== 'object' || value === null) return wanted.has(value) ? [path] : [];
  return Object.entries(value).flatMap(([key, item]) => pathsOf(item, wanted, path === '' ? key : `${path}.${key}`));
}

/** The API gives every created object a new UID. Pure. */
export function withStaleUids(planned: readonly PlannedObject[]): PlannedObject[] {
  const stale = new Set(planned.flatMap(({ action, object }) => (action === 'create' && object.metadata.uid) || []));
  return planned.map((one) => {
    const paths = one.action === 'create' ? pathsOf(one.body, stale) : [];
    return paths.length === 0 ? one : warned(one, `the UID in ${paths.join(', ')} is that of a deleted object`);
  });
}

/** For a backup of a cluster that enforced its NetworkPolicies. Throws POLICY_UNENFORCED. */
export async function refuseLostIsolation({ fleet, kube }: Restore, planned: readonly PlannedObject[]): Promise<void> {
  const policy = planned.find((one) => one.object.kind === 'NetworkPolicy' && isWritten(one));
  if (policy === undefined || !refusesNewPolicies(fleet.spec) || (await hasEnforcer(kube))) return;
  const message = `${titleOf(policy.object)} was enforced when the backup was taken, and flannel would ignore it`;
  throw new QuorateError('POLICY_UNENFORCED', message, { hint: UNENFORCED_POLICY_HINT });
}
