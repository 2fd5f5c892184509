// A StatefulSet never replaces a pod that is not ready, not even for a rollback (kubernetes/kubernetes#67250).
import { listObjects } from '../cluster/addons/charts/live-objects.ts';
import type { ObjectRef } from '../cluster/addons/charts/record.ts';
import type { V1Pod } from '../cluster/kube/api-types.ts';
import { isReady } from '../cluster/pods/pods.ts';
import { sleep } from '../core/time/wait.ts';
import type { Progressing } from './ready.ts';
import type { AddonTools } from './run.ts';

const PAUSE_MS = 2_000;

interface StatefulSet extends Progressing {
  readonly status?: Progressing['status'] & { readonly currentRevision?: string; readonly updateRevision?: string };
}

/**
 * Deletes the unready pods of a failed revision. A pod of the revision that last worked may be recovering its data, and
 * stays unless `hasFailed` says that no other revision is of use.
 */
export async function deleteStuckPods(
  tools: AddonTools,
  refs: readonly ObjectRef[],
  hasFailed: boolean,
): Promise<void> {
  for (const ref of refs.filter(({ apiVersion, kind }) => apiVersion === 'apps/v1' && kind === 'StatefulSet')) {
    const { metadata, spec, status } = (await tools.request<StatefulSet>('read', ref)) ?? {};
    const { type, rollingUpdate } = spec?.updateStrategy ?? {};
    if (!status?.updateRevision || status.observedGeneration !== metadata?.generation || type === 'OnDelete') continue;
    const spared = [status.updateRevision, ...(hasFailed ? [] : [status.currentRevision])];
    const selector = `controller-revision-hash,controller-revision-hash notin (${spared.join(',')})`;
    for (const pod of await listObjects<V1Pod>(tools.api, `/api/v1/namespaces/${ref.namespace}/pods`, selector)) {
      const { name = '', uid, deletionTimestamp, ownerReferences = [] } = pod.metadata ?? {};
      const isUpdated = Number(name.split('-').at(-1)) >= (rollingUpdate?.partition ?? 0);
      if (isReady(pod) || deletionTimestamp || !isUpdated || !ownerReferences.some((one) => one.uid === metadata?.uid))
        continue;
      const request = { method: 'DELETE', body: { preconditions: { uid } } } as const;
      await tools.request('delete', { apiVersion: 'v1', kind: 'Pod', namespace: ref.namespace, name }, request);
      tools.ctx.emit('note', { text: `deleted pod ${ref.namespace}/${name} of the failed version` });
    }
  }
}

/** Does so for as long as Helm waits. */
export async function withoutStuckPods<T>(
  tools: AddonTools,
  refs: readonly ObjectRef[],
  hasFailed: boolean,
  work: Promise<T>,
): Promise<T> {
  const done = new AbortController();
  const watch = async () => {
    for (;;) {
      await sleep(PAUSE_MS, done);
      // Helm's timeout reports an API that stays away.
      await deleteStuckPods(tools, refs, hasFailed).catch(() => {});
    }
  };
  const watching = watch().catch(() => {});
  try {
    return await work;
  } finally {
    done.abort();
    await watching;
  }
}
