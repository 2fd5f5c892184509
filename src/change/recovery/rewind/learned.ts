// What the steps of a restore or a recovery tell later steps, and the report.
import type { MovedVolume } from './moved-volumes.ts';
import type { StoppedPod } from './newer-pods.ts';

/** A step returns the fields that it has found. */
export interface Learned {
  /** The machines that have the mark of this restore. */
  readonly marked?: readonly string[];
  /** The highest revision that clients may have seen. */
  readonly seenRevision?: number;
  /** Where the cluster continues, if that is decided already. */
  readonly raisedRevision?: number;
  readonly stoppedPods?: readonly StoppedPod[];
  readonly movedVolumes?: readonly MovedVolume[];
  /** The VolumeAttachments that had an error in the older state. Nothing waits for them. */
  readonly failedAttachments?: readonly string[];
  readonly apiReadyAtMs?: number;
  /** The machines with another address than in the restored cluster record. */
  readonly movedMachines?: readonly string[];
  readonly hasNewEndpoint?: boolean;
}

/** The highest seenRevision, and of every other field the latest value. Steps of other subjects have none of them. */
export function learnedFrom(results: readonly unknown[]): Learned {
  const all = results.filter((result): result is Learned => typeof result === 'object' && result !== null);
  const fields = all.flatMap((one) => Object.entries(one)).filter(([, value]) => value !== undefined);
  return { ...Object.fromEntries(fields), seenRevision: Math.max(0, ...all.map((one) => one.seenRevision ?? 0)) };
}
