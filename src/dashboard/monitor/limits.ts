// The limits of the cluster, as of one full inspection.

import { type Note, noteOf } from '../../cluster/findings/views.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { readReports } from '../../diagnosis/gather/reports.ts';
import { headroomOf } from '../../diagnosis/reports/headroom.ts';
import { limitNotes } from '../../diagnosis/reports/limits.ts';
import type { Headroom } from '../../diagnosis/reports/types.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { ClusterState } from './picture.ts';

export interface Limits {
  readonly headroom: Headroom;
  readonly notes: readonly Note[];
}

/** Throws only ABORTED. */
export async function readLimits(ctx: Context, fleet: Fleet, whole: Observation): Promise<Limits> {
  const reports = await readReports(ctx, fleet, whole, false);
  return {
    headroom: headroomOf(fleet.spec, whole, reports),
    notes: limitNotes(fleet.spec, whole, reports).map(noteOf),
  };
}

export function withLimits(picture: ClusterState, { headroom, notes }: Limits): ClusterState {
  return { ...picture, headroom, status: { ...picture.status, notes: [...notes, ...picture.status.notes] } };
}
