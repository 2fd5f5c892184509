// The progress of `quorate machine reboot`. It is in the cluster, so that any operator can resume the run.
import * as z from 'zod';
import { type KubeClient, unlessMissing } from '../../cluster/kube/client.ts';
import { mergePatch } from '../../cluster/kube/resources.ts';
import { parseJson } from '../../core/text.ts';

/** One key for each machine, so that parallel steps do not conflict. It exists only while a run is unfinished. */
export const PROGRESS_MAP = { namespace: 'kube-system', name: 'quorate-reboot' } as const;

/** An older entry is of a run that was given up, or came back with a restored backup. */
const RESUMABLE_MS = 7 * 24 * 3_600_000;

const entry = z.object({
  stage: z.enum(['waiting', 'started', 'done']),
  /** When the stage was reached, ISO 8601. */
  at: z.string(),
  /** The boot that the run found. */
  bootId: z.string().optional(),
  /** How many packages were upgraded. Absent until the upgrade is complete. */
  upgraded: z.number().optional(),
  /** What was unhealthy before the reboot, and is not waited for. */
  unhealthy: z.array(z.string()).optional(),
});

export type RebootEntry = z.infer<typeof entry>;
export type RebootProgress = ReadonlyMap<string, RebootEntry>;

/** By machine. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readProgress(kube: KubeClient): Promise<RebootProgress> {
  const found = await unlessMissing(kube.get('ConfigMap', PROGRESS_MAP));
  const oldestMs = Date.now() - RESUMABLE_MS;
  return new Map(
    Object.entries(found?.data ?? {}).flatMap(([name, text]) => {
      const { data } = entry.safeParse(parseJson(text));
      return data === undefined || Date.parse(data.at) < oldestMs ? [] : [[name, data] as const];
    }),
  );
}

/** null removes a machine's entry. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function writeProgress(
  kube: KubeClient,
  changes: Readonly<Record<string, Omit<RebootEntry, 'at'> | null>>,
): Promise<void> {
  const at = new Date().toISOString();
  const data = Object.fromEntries(
    Object.entries(changes).map(([name, value]) => [name, value && JSON.stringify({ ...value, at })]),
  );
  const what = 'record the progress of reboots';
  const patch = () => kube.patch(what, 'ConfigMap', PROGRESS_MAP, mergePatch({ data }));
  if ((await unlessMissing(patch())) !== undefined) return;
  await kube.create(what, 'ConfigMap', { metadata: PROGRESS_MAP });
  await patch();
}

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function deleteProgress(kube: KubeClient): Promise<void> {
  await unlessMissing(kube.delete('delete the progress of reboots', 'ConfigMap', PROGRESS_MAP));
}
