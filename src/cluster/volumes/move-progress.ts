// The moves of volumes that have begun, as the cluster stores them, so that any operator can finish them.
import * as z from 'zod';
import type { V1PersistentVolume } from '../kube/api-types.ts';
import { MOVES_MAP, type ProgressMap, progressMap } from '../kube/progress-map.ts';

export interface MovingVolume {
  /** The PersistentVolume's name. */
  readonly name: string;
  /** `namespace/name` */
  readonly claim: string;
  readonly size: string;
  readonly path: string;
  readonly targetPath: string;
  readonly isCreatedIfMissing: boolean;
  /** On the source's disk, when the move was planned. */
  readonly bytes: number;
  readonly inodes: number;
}

/** Volumes that share pods move together. */
export interface Move {
  readonly source: string;
  readonly target: string;
  readonly volumes: readonly MovingVolume[];
  /** The PersistentVolumes for the target. Set once the last copy is verified; the move then only goes forward. */
  readonly replacements?: readonly V1PersistentVolume[];
}

const text = z.string();
const volume = z.object({
  name: text,
  claim: text,
  size: text,
  path: text,
  targetPath: text,
  isCreatedIfMissing: z.boolean(),
  bytes: z.number(),
  inodes: z.number(),
});
const schema = z.object({
  at: text,
  source: text,
  target: text,
  volumes: z.array(volume).min(1),
  replacements: z.array(z.looseObject({})).optional(),
});

/** An entry never expires: it may have the only copy of a PersistentVolume. */
export const MOVES: ProgressMap<Move & { readonly at: string }> = progressMap(
  MOVES_MAP,
  'the moves of volumes',
  schema,
  Number.POSITIVE_INFINITY,
);
