// What fence watchers remember. It is in the cluster, so that any watcher can continue another's work.
import * as z from 'zod';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { progressMap } from '../../cluster/kube/progress-map.ts';

const at = z.string();
const KINDS = {
  /** Written only under the operator lock. off: the power may be off. boot: the node is fenced, and may return. */
  progress: z.object({
    at,
    step: z.enum(['off', 'boot']).optional(),
    bootId: z.string(),
    restarts: z.boolean(),
    attemptsMs: z.array(z.number()),
  }),
  /** The reasons that have been reported. */
  refused: z.object({ at, reasons: z.array(z.string()) }),
  /** The boot whose end the kubelet has announced. */
  shutdown: z.object({ at, bootId: z.string() }),
};

type Kind = keyof typeof KINDS;
type Entry<K extends Kind> = z.infer<(typeof KINDS)[K]>;
export type Progress = Entry<'progress'>;
export type Records = <K extends Kind>(kind: K, node: string) => Entry<K> | undefined;

const MAP = progressMap('quorate-fencing', 'what the fence watcher did', z.looseObject({ at }));
/** Each kind has its own key, so that a write without the lock cannot undo one under it. */
const keyOf = (kind: Kind, node: string): string => `${node}_${kind}`;

/** All three throw API_UNREACHABLE, KUBE_FAILED. */
export async function readRecords(kube: KubeClient): Promise<Records> {
  const entries = await MAP.read(kube);
  return (kind, node) => KINDS[kind].safeParse(entries.get(keyOf(kind, node))).data as Entry<typeof kind> | undefined;
}

export function writeRecord<K extends Kind>(
  kube: KubeClient,
  kind: K,
  node: string,
  entry: Omit<Entry<K>, 'at'>,
): Promise<void> {
  return MAP.write(kube, { [keyOf(kind, node)]: entry });
}

export function removeRecord(kube: KubeClient, kind: Kind, node: string): Promise<void> {
  return MAP.remove(kube, keyOf(kind, node));
}
