// A ConfigMap in kube-system with one entry for each machine of an unfinished run, so that any operator can resume it.
import type * as z from 'zod';
import { QuorateError } from '../../core/errors.ts';
import { parseJson } from '../../core/text.ts';
import type { V1ConfigMap } from './api-types.ts';
import { httpStatus, type KubeClient, unlessMissing } from './client.ts';
import { mergePatch } from './resources.ts';

/** What applications must get back. change/plan/workload-record.ts has its entries. */
export const AWAITED_MAP = 'quorate-awaited';
/** Which workloads were spread. change/applications/spread-record.ts has its entries. */
export const SPREAD_MAP = 'quorate-spread';
/** How far `machine reboot` has come. nodes/reboot-progress.ts has its entries. */
export const REBOOT_MAP = 'quorate-reboot';
/** The moves of volumes that have begun. volumes/move-progress.ts has its entries. */
export const MOVES_MAP = 'quorate-volume-moves';

/** An older entry is of a run that was given up, or came back with a restored backup. */
const RESUMABLE_MS = 7 * 24 * 3_600_000;
const CONFLICT = 409;

type ConfigMapData = Readonly<Record<string, string>> | undefined;

/** All methods throw API_UNREACHABLE, KUBE_FAILED. */
export interface ProgressMap<T extends { readonly at: string }> {
  /** By machine. Also throws RECORD_UNREADABLE. */
  read(kube: KubeClient): Promise<ReadonlyMap<string, T>>;
  /** The entries in the ConfigMap's data, without those that cannot be read. Throws nothing. */
  readable(data: ConfigMapData): Readonly<Record<string, T>>;
  write(kube: KubeClient, entries: Readonly<Record<string, Omit<T, 'at'>>>): Promise<void>;
  /** Deletes the ConfigMap with its last entry. */
  remove(kube: KubeClient, machine: string): Promise<void>;
  delete(kube: KubeClient): Promise<void>;
}

/** For a person. */
export function removeEntryCommand(map: string, key: string): string {
  const patch = JSON.stringify({ data: { [key]: null } });
  return `quorate kubectl -n kube-system patch configmap ${map} -p '${patch}'`;
}

export function unreadableEntry(map: string, key: string): QuorateError {
  return new QuorateError('RECORD_UNREADABLE', `cannot read the entry ${key} of ConfigMap kube-system/${map}`, {
    hint: `if a newer quorate wrote it, use that one; to forget what it says: ${removeEntryCommand(map, key)}`,
  });
}

/** `what` names the content in errors. Each machine has its own key, so parallel steps do not conflict. */
export function progressMap<T extends { readonly at: string }>(
  name: string,
  what: string,
  schema: z.ZodType<T>,
  maxAgeMs: number = RESUMABLE_MS,
): ProgressMap<T> {
  const place = { namespace: 'kube-system', name };
  const patch = (kube: KubeClient, data: object) =>
    unlessMissing(kube.patch(`record ${what}`, 'ConfigMap', place, mergePatch({ data })));
  const unlessRaced = (error: unknown) => (httpStatus(error) === CONFLICT ? undefined : Promise.reject(error));
  const parse = (data: ConfigMapData, isStrict: boolean) =>
    Object.entries(data ?? {}).flatMap(([machine, text]) => {
      const entry = schema.safeParse(parseJson(text)).data;
      if (entry === undefined && isStrict) throw unreadableEntry(name, machine);
      return entry === undefined || Date.parse(entry.at) < Date.now() - maxAgeMs ? [] : [[machine, entry] as const];
    });
  return {
    read: async (kube) => new Map(parse((await unlessMissing(kube.get('ConfigMap', place)))?.data, true)),
    readable: (data) => Object.fromEntries(parse(data, false)),
    write: async (kube, entries) => {
      const at = new Date().toISOString();
      const data = Object.fromEntries(
        Object.entries(entries).map(([machine, entry]) => [machine, JSON.stringify({ ...entry, at })]),
      );
      while ((await patch(kube, data)) === undefined)
        if (await kube.create(`record ${what}`, 'ConfigMap', { metadata: place, data }).catch(unlessRaced)) return;
    },
    remove: async (kube, machine) => {
      const isDeleted = async ({ data = {}, metadata }: V1ConfigMap) => {
        if (Object.keys(data).some((key) => key !== machine)) return false;
        const preconditions = { resourceVersion: metadata?.resourceVersion };
        const deleted = unlessMissing(kube.delete(`delete ${what}`, 'ConfigMap', place, { preconditions }));
        return deleted.then(() => true, unlessRaced);
      };
      const found = await unlessMissing(kube.get('ConfigMap', place));
      if (found === undefined || (await isDeleted(found))) return;
      // Another step may have removed the other entry meanwhile.
      const left = await patch(kube, { [machine]: null });
      if (left !== undefined) await isDeleted(left);
    },
    delete: async (kube) => void (await unlessMissing(kube.delete(`delete ${what}`, 'ConfigMap', place))),
  };
}
