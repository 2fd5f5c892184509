// The steps that compact etcd.

import { findHealthyVoter } from '../../change/etcd/healthy-member.ts';
import { SERIAL_LANE, type Step } from '../../change/plan/step.ts';
import { compactTo } from '../../cluster/etcd/maintenance.ts';
import type { Observation } from '../../cluster/observed.ts';
import { ifPresent } from '../../core/reading.ts';

export interface CompactionResult {
  readonly revision: number;
  /** false: etcd was already compacted that far. */
  readonly isNew: boolean;
}

export function compactSteps(observed: Observation, keep: number): Step<CompactionResult>[] {
  const revision = compactionTarget(observed, keep);
  if (revision === undefined) return [];
  return [
    {
      id: 'compact',
      lane: SERIAL_LANE,
      title: `delete revisions before ${revision}`,
      why: keep === 0 ? 'etcd needs the space' : `keeping the newest ${keep}`,
      run: async (ctx, tools) => {
        const { via } = await findHealthyVoter(ctx, tools);
        return { revision, isNew: await compactTo(ctx, via, revision) };
      },
    },
  ];
}

/** The oldest revision to keep; undefined when there are fewer than `keep`. */
export function compactionTarget(observed: Observation, keep: number): number | undefined {
  const revisions = (ifPresent(observed.etcd)?.members ?? []).map(({ status }) => status?.revision ?? 0);
  const target = Math.max(0, ...revisions) - keep;
  return target > 0 ? target : undefined;
}
