// The admission policy for sole writers sees only new pods. This phase gives running pods the same tolerations.
import { applyAddonObject } from '../../cluster/addons/apply-addon.ts';
import { explainParams } from '../../cluster/addons/policy-params.ts';
import { addonDigest, addonKey, MANAGED_BY } from '../../cluster/kube/addons.ts';
import type { V1Pod } from '../../cluster/kube/api-types.ts';
import { httpStatus, type KubeClient, unlessMissing } from '../../cluster/kube/client.ts';
import { collect } from '../../cluster/kube/pages.ts';
import { mergePatch } from '../../cluster/kube/resources.ts';
import { NOT_ENDED, podName } from '../../cluster/pods/pods.ts';
import { isShared, isSoleWriter, missingTolerations, readSharedClaims } from '../../cluster/volumes/sole-writers.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf } from '../../core/errors.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { firstLine } from '../../core/text.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { sleep, waitFor } from '../../core/time/wait.ts';
import { defaultTolerationSeconds, SHARED_LABEL, soleWriters } from '../../node/addons/eviction/sole-writers.ts';
import type { KubeObject } from '../../node/object.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { type Phase, SERIAL_LANE, type Step } from '../plan/step.ts';
import { incompletePlan } from '../plan/warnings.ts';

/** API servers load changed policies once a second. */
const LOADED_MS = 2_000;
const PARALLEL = 8;
const CONFLICT = 409;
const DEADLINE_MS = 120_000;

/** It precedes the step that gives the policy its digest, so an interrupted run plans it again. */
export const holdWriters: Phase = {
  id: 'hold-writers',
  title: 'Protect volumes from a second writer',
  needs: 'api',
  needsRunningCluster: true,
  plan: (spec, { kube }) => {
    if (kube?.record === undefined) return [];
    const objects = soleWriters.objects(spec, { caCertificate: '' });
    const stale = objects.filter((object) => kube.addons[addonKey(object)] !== addonDigest(object));
    return stale.length === 0 ? [] : [step(spec, stale)];
  },
};

function step(spec: ClusterSpec, objects: readonly KubeObject[]): Step {
  return {
    id: 'hold-writers',
    lane: SERIAL_LANE,
    title: 'keep each pod that alone may write a volume on its node until a fence',
    why: 'its replacement would be a second writer',
    explain: async (ctx, tools) => {
      const describe = (pods: readonly V1Pod[]) =>
        pods.map((pod) => `pod ${podName(pod)} gets tolerations, and keeps running`);
      const pods = tools.kube(ctx).then((kube) => unheldWriters(kube, spec));
      const label = `claims without a sole writer get the label ${SHARED_LABEL}`;
      return [...explainParams(objects, 'add'), label, ...(await pods.then(describe, incompletePlan))];
    },
    run: async (ctx, tools) => {
      const wait = { condition: 'the API accepts the admission policy', deadlineMs: DEADLINE_MS, intervalMs: 1_000 };
      await waitFor(ctx, wait, async () => {
        for (const object of objects)
          await applyAddonObject(await tools.kube(ctx), {
            ...object,
            metadata: { ...object.metadata, labels: MANAGED_BY },
          });
        return true;
      });
      await sleep(scaled(LOADED_MS), ctx);
      await holdRunningWriters(ctx, await tools.kube(ctx), spec);
    },
  };
}

async function unheldWriters(kube: KubeClient, spec: ClusterSpec): Promise<readonly V1Pod[]> {
  const shared = await readSharedClaims(kube);
  const defaults = defaultTolerationSeconds(spec);
  const isUnheld = (pod: V1Pod) =>
    pod.metadata?.deletionTimestamp === undefined &&
    isSoleWriter(pod, shared) &&
    missingTolerations(pod, defaults).length > 0;
  return collect(kube, 'Pod', (pod) => (isUnheld(pod) ? pod : []), NOT_ENDED.fieldSelector);
}

/** A change of tolerations restarts no container. Throws WAIT_TIMED_OUT, ABORTED. */
export async function holdRunningWriters(ctx: Context, kube: KubeClient, spec: ClusterSpec): Promise<void> {
  const refused = new Set<string | undefined>();
  const wait = { condition: 'running pods have their tolerations', deadlineMs: DEADLINE_MS, intervalMs: 200 };
  await waitFor(ctx, wait, async () => {
    await labelSharedClaims(ctx, kube);
    const pods = (await unheldWriters(kube, spec)).filter(({ metadata }) => !refused.has(metadata?.uid));
    const changed = await mapLimit(pods, PARALLEL, async (pod) => {
      try {
        await addTolerations(kube, pod, spec);
      } catch (error) {
        if (httpStatus(error) === CONFLICT) return [podName(pod)];
        refused.add(pod.metadata?.uid);
        const fix = `quorate kubectl delete pod -n ${pod.metadata?.namespace} ${pod.metadata?.name}`;
        warnOfRefusal(ctx, error, `its volume can get a second writer; a new pod is protected: ${fix}`);
      }
      return [];
    });
    return changed.flat().length === 0 || `changed meanwhile: ${changed.flat().join(', ')}`;
  });
}

async function labelSharedClaims(ctx: Context, kube: KubeClient): Promise<void> {
  const claims = await collect(kube, 'PersistentVolumeClaim', (claim) =>
    isShared(claim) && claim.metadata?.labels?.[SHARED_LABEL] === undefined ? claim : [],
  );
  const patch = mergePatch({ metadata: { labels: { [SHARED_LABEL]: 'true' } } });
  await mapLimit(claims, PARALLEL, async ({ metadata: { name = '', namespace = '' } = {} }) => {
    const fix = `quorate kubectl label pvc -n ${namespace} ${name} ${SHARED_LABEL}=true`;
    await unlessMissing(
      kube.patch(`label claim ${namespace}/${name}`, 'PersistentVolumeClaim', { name, namespace }, patch),
    ).catch((error: unknown) => warnOfRefusal(ctx, error, `its new pods wait for a fence until you run: ${fix}`));
  });
}

async function addTolerations(kube: KubeClient, pod: V1Pod, spec: ClusterSpec): Promise<void> {
  const { name = '', namespace = '', resourceVersion } = pod.metadata ?? {};
  const tolerations = [...missingTolerations(pod, defaultTolerationSeconds(spec)), ...(pod.spec?.tolerations ?? [])];
  // The patch replaces the whole list, so it must fail if the pod has changed meanwhile.
  const patch = mergePatch({ metadata: { resourceVersion }, spec: { tolerations } });
  await unlessMissing(kube.patch(`change pod ${podName(pod)}`, 'Pod', { name, namespace }, patch));
}

/** A webhook of the user's may refuse every change of an object. That must not block `up`. Throws other errors. */
function warnOfRefusal(ctx: Context, error: unknown, consequence: string): void {
  if (!hasCode(error, 'KUBE_FAILED')) throw error;
  const text = `${firstLine(messageOf(error))}; ${consequence}`;
  ctx.emit('warning', { text: escapeControlCharacters(text), isLeftUndone: true });
}
