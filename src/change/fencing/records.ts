// What fence watchers remember. It is in the cluster, so that any watcher can continue another's work.
import * as z from 'zod';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { progressMap, removeEntryCommand, unreadableEntry } from '../../cluster/kube/progress-map.ts';

const at = z.string();
/** Earlier releases stored a step. They counted a restart before the step `off`. */
const PHASE_OF_STEP = { off: 'powered-off', boot: 'awaiting-boot', none: 'finished' } as const;

const KINDS = {
  /** Written only under the operator lock. */
  progress: z
    .object({
      at,
      phase: z.enum(['powering-off', 'powered-off', 'awaiting-boot', 'finished']).optional(),
      step: z.enum(['off', 'boot']).optional(),
      bootId: z.string(),
      /** The watcher switches the machine on again. */
      restarts: z.boolean(),
      /** When the machine was rebooted, or its power was cut for a restart. */
      attemptsMs: z.array(z.number()),
      /** The start times of failed or unfinished attempts to switch the machine off in this boot. */
      failuresMs: z.array(z.number()).optional(),
    })
    .transform(({ phase, step, ...rest }) => ({ ...rest, phase: phase ?? PHASE_OF_STEP[step ?? 'none'] })),
  /** The reasons that have been reported, the latest last. */
  refused: z.object({ at, reasons: z.array(z.string()) }),
  /** The boot ID at which the kubelet announced a shutdown. */
  shutdown: z.object({ at, bootId: z.string() }),
  /** The node's latest boot. It is unplanned if the node was neither new, cordoned, fenced nor asked to reboot. */
  boot: z.object({ at, bootId: z.string(), isUnplanned: z.boolean() }),
  /** By device ID: when the device reported "on" while the node was Ready. */
  trust: z.object({ at, seenOnMs: z.record(z.string(), z.number()) }),
  /** The boot ID at which a watcher requested a clean reboot. The record stays until the node is Ready again. */
  reboot: z.object({ at, bootId: z.string() }),
  /** The boot ID at the latest power cut, and the device that reported it. */
  cut: z.object({ at, bootId: z.string(), deviceId: z.string() }),
  /** By device ID: the proof that the device does not switch this machine. Only a person removes it. */
  wrong: z.object({ at, proofs: z.record(z.string(), z.string()) }),
};

type Kind = keyof typeof KINDS;
type Entry<K extends Kind> = z.infer<(typeof KINDS)[K]>;
type Stored = { readonly at: string };
export type Progress = Entry<'progress'>;

const MAP_NAME = 'quorate-fencing';
/** Records do not expire, because a repair can take any time. */
const MAP = progressMap(MAP_NAME, 'what the fence watcher did', z.looseObject({ at }), Infinity);
/** Each kind has its own key, so that a write without the operator lock cannot overwrite one made with it. */
const keyOf = (kind: Kind, node: string): string => `${node}_${kind}`;

/** The kubectl command that removes a record, for hints. */
export function removeRecordCommand(kind: Kind, node: string): string {
  return removeEntryCommand(MAP_NAME, keyOf(kind, node));
}

/**
 * `get` returns what was stored when the records were read, or throws RECORD_UNREADABLE. The others throw
 * API_UNREACHABLE, KUBE_FAILED.
 */
export interface Records {
  get<K extends Kind>(kind: K, node: string): Entry<K> | undefined;
  write<K extends Kind>(kind: K, node: string, entry: Omit<Entry<K>, 'at'>): Promise<void>;
  remove(kind: Kind, node: string): Promise<void>;
  /** Removes the records of all other nodes, except for their wrong devices: a replaced machine keeps its cables. */
  keepOnly(nodes: readonly string[]): Promise<void>;
}

export type ReadRecords = (kube: KubeClient) => Promise<Records>;

function parse<K extends Kind>(kind: K, node: string, stored: Stored | undefined): Entry<K> | undefined {
  if (stored === undefined) return undefined;
  const { data } = KINDS[kind].safeParse(stored);
  if (data === undefined) throw unreadableEntry(MAP_NAME, keyOf(kind, node));
  return data as Entry<K>;
}

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readRecords(kube: KubeClient): Promise<Records> {
  const entries = await MAP.read(kube);
  return {
    get: (kind, node) => parse(kind, node, entries.get(keyOf(kind, node))),
    write: (kind, node, entry) => MAP.write(kube, { [keyOf(kind, node)]: entry }),
    remove: (kind, node) => MAP.remove(kube, keyOf(kind, node)),
    keepOnly: async (nodes) => {
      const kept = new Set(nodes);
      const isKept = (key: string) => kept.has(key.replace(/_\w+$/, '')) || key.endsWith(keyOf('wrong', ''));
      for (const key of entries.keys()) if (!isKept(key)) await MAP.remove(kube, key);
    },
  };
}

/** Reads the cluster's records, and keeps all changes in memory. */
export function dryRunRecords(): ReadRecords {
  const changed = new Map<string, Stored | undefined>();
  return async (kube) => {
    const stored = await readRecords(kube);
    return {
      get: (kind, node) => {
        // A dry run ignores stored refusals, so it also prints those that another watcher has reported.
        const isOwn = kind === 'refused' || changed.has(keyOf(kind, node));
        return isOwn ? parse(kind, node, changed.get(keyOf(kind, node))) : stored.get(kind, node);
      },
      write: async (kind, node, entry) => {
        changed.set(keyOf(kind, node), { ...entry, at: new Date().toISOString() });
      },
      remove: async (kind, node) => {
        changed.set(keyOf(kind, node), undefined);
      },
      keepOnly: async () => {},
    };
  };
}
