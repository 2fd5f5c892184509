// What a restore does with one object, and what became of it.
import type { Irreversible } from '../../change/plan/irreversible.ts';
import type { Located } from '../../change/volumes/locate.ts';
import { type KubeClient, unlessMissing } from '../../cluster/kube/client.ts';
import { objectPath } from '../../cluster/kube/resources.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { type StoredObject, titleOf } from './catalogue.ts';
import { RESTORED } from './content.ts';
import type { Selected } from './select.ts';

export interface Restore {
  readonly fleet: Fleet;
  readonly kube: KubeClient;
  readonly overwrite: boolean;
  /** The names of --confirm. */
  readonly confirmed?: readonly string[];
  /** Of the backup. */
  readonly takenAt: string;
}

/** Where the data of a local volume is. */
export interface VolumeLocation {
  readonly host: Machine;
  readonly directory: string;
  /** Set if the claim gets this data back. */
  readonly located?: Located;
}

export interface PlannedObject extends Selected {
  /** rebind: a released volume or snapshot content is reserved for its name again. */
  readonly action: 'create' | 'overwrite' | 'rebind' | 'keep' | 'skip';
  /** What is sent. */
  readonly body: StoredObject;
  readonly present?: StoredObject;
  /** In which the cluster's object differed before the restore. */
  readonly fields?: readonly string[];
  /** In which the restored object differs from the backup. */
  readonly differs?: readonly string[];
  /** Of a claim. unchecked: the volume is bound again, and a pod fails to mount it if its storage has deleted it. */
  readonly data?: 'survived' | 'unchecked' | 'gone';
  readonly location?: VolumeLocation;
  readonly note?: string;
  /** The note needs the user's attention. */
  readonly isWarning?: true;
  /** A Service's former address, which another Service has taken. */
  readonly lostAddress?: string;
  readonly irreversible?: Irreversible;
  /** Why it was not written. */
  readonly error?: string;
}

export function noted(one: PlannedObject, text: string): PlannedObject {
  return { ...one, note: one.note === undefined ? text : `${one.note}; ${text}` };
}

export const warned = (one: PlannedObject, text: string): PlannedObject => ({ ...noted(one, text), isWarning: true });

export const isWritten = ({ action }: PlannedObject): boolean => action !== 'keep' && action !== 'skip';

/** By this run, or by an earlier one from the same backup, which may have been killed. */
export function isRestored(one: PlannedObject, { takenAt }: Restore): boolean {
  return isWritten(one) ? one.error === undefined : one.present?.metadata.annotations?.[RESTORED] === takenAt;
}

export function readPresent(kube: KubeClient, { served, object }: Selected): Promise<StoredObject | undefined> {
  return unlessMissing(kube.request<StoredObject>(`read ${titleOf(object)}`, objectPath(served, object.metadata)));
}
