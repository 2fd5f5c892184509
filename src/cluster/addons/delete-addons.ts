// Deletes objects that quorate applied and that the cluster no longer needs.
import type { Context } from '../../core/context.ts';
import { waitFor } from '../../core/time/wait.ts';
import { objectOfKey, readAddons } from '../kube/addons.ts';
import { type KubeClient, unlessMissing } from '../kube/client.ts';
import { requestObject } from '../kube/objects.ts';
import { revokeParams } from './policy-params.ts';

/** A Service of type LoadBalancer or a finalizer can take a while. */
const GONE_DEADLINE_MS = 120_000;

/** Waits until they are gone. `keys`: see addonKey. Throws KUBE_FAILED, API_UNREACHABLE, WAIT_TIMED_OUT. */
export async function deleteAddons(ctx: Context, kube: KubeClient, keys: readonly string[]): Promise<void> {
  for (const object of keys.map(objectOfKey)) {
    await revokeParams(kube, object);
    await unlessMissing(requestObject(kube, 'delete', object, { method: 'DELETE' }));
  }
  const condition = 'the deleted objects are gone';
  await waitFor(ctx, { condition, deadlineMs: GONE_DEADLINE_MS, intervalMs: 1_000 }, async () => {
    const left = await readAddons(kube);
    const still = keys.filter((key) => key in left);
    return still.length === 0 ? true : `still there: ${still.join(', ')}`;
  });
}
