// Finds out whether an entry can be applied, before another one is removed. It changes nothing in the cluster.
import type { LiveObject } from '../cluster/addons/charts/live-objects.ts';
import { type AddonRecord, describeObject, ENTRY_LABEL } from '../cluster/addons/charts/record.ts';
import { httpStatus } from '../cluster/kube/client.ts';
import { applyPatch } from '../cluster/kube/resources.ts';
import { messageOf, QuorateError } from '../core/errors.ts';
import { firstLine } from '../core/text.ts';
import { throwIfAborted } from '../core/time/wait.ts';
import type { KubeObject } from '../node/object.ts';
import { addonFailure, maskOf, readContent } from './content.ts';
import type { EntryState } from './decide.ts';
import { isUntyped, refuseForeignObjects } from './manifests.ts';
import { keptOf, refOf } from './objects.ts';
import { checkOwnership, isOfRelease } from './ownership.ts';
import { renderChart } from './render.ts';
import { type AddonTools, recordOf } from './run.ts';

/** `leaving`: the entries that are removed first. Throws ADDON_CONFLICT, ADDON_FAILED. */
export async function tryEntry(
  tools: AddonTools,
  { entry, record: before, history }: EntryState,
  leaving: readonly AddonRecord[],
): Promise<void> {
  const [content, record] = [await readContent(tools.spec, entry), recordOf(entry, before)];
  const isLeaving = (metadata: LiveObject['metadata']) =>
    leaving.some((one) =>
      one.kind === 'chart' ? isOfRelease(metadata, one) : metadata.labels?.[ENTRY_LABEL] === one.name,
    );
  const refuse = (why: string) =>
    addonFailure(entry, `cannot be applied, so nothing was removed: ${why}`, 'correct the entry, then run: quorate up');
  if (entry.chart === undefined) await refuseForeignObjects(tools, entry, content.objects, isLeaving);
  const { objects } =
    entry.chart === undefined
      ? content
      : await renderChart(tools, entry, record, content, history.length > 0 ? 'upgrade' : 'install').catch(
          (error: unknown) => {
            throw error instanceof QuorateError ? error : refuse(messageOf(error));
          },
        );
  if (entry.chart !== undefined) await checkOwnership(tools, entry, record, objects, isLeaving);
  for (const object of objects) {
    const why = await whyInvalid(tools, object, record.namespace, isLeaving);
    if (why !== undefined) throw refuse(maskOf([], objects)(content.mask(why)));
  }
}

/** A dry run. Only an invalid object counts: webhooks, quotas and ports can depend on what is removed. */
async function whyInvalid(
  tools: AddonTools,
  object: KubeObject,
  fallback: string,
  isLeaving: (metadata: LiveObject['metadata']) => boolean,
): Promise<string | undefined> {
  const { ref } = (await tools.locate(refOf(object, fallback))) ?? {};
  if (ref === undefined) return undefined;
  const live = await tools.request('read', ref);
  // An object that is deleted first is created anew, so its immutable fields do not count.
  const isReplaced = live !== undefined && isLeaving(live.metadata) && keptOf([object]).length === 0;
  const hasNamespace = async (name: string) => tools.request('read', { apiVersion: 'v1', kind: 'Namespace', name });
  const namespace = ref.namespace && ((await hasNamespace(ref.namespace)) ? ref.namespace : 'kube-public');
  const query = { fieldManager: 'quorate-addons', force: true, dryRun: 'All' };
  const body = { ...object, metadata: { ...object.metadata, namespace } };
  try {
    await tools.request('try', { ...ref, namespace }, { ...applyPatch(body), query });
    return undefined;
  } catch (error) {
    throwIfAborted(tools.ctx);
    const text = firstLine(messageOf(error));
    const isExcused =
      /already allocated|denied (the )?request/.test(text) || (isReplaced && /immutable|[Ff]orbidden/.test(text));
    const isInvalid = httpStatus(error) === 422 || isUntyped(error);
    return isInvalid && !isExcused ? `${describeObject(ref)}: ${text.replace(/^.*?: /, '')}` : undefined;
  }
}
