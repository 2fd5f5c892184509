// Builds a cluster or brings it in line with cluster.yaml, for `up`, `apply` and `upgrade`.

import { rememberArchitectures } from '../../artifacts/architectures.ts';
import { type ComponentOrigins, prefetchArtifacts } from '../../artifacts/stock.ts';
import { uncopiedKey } from '../../backup/backup-key.ts';
import type { UncopiedKey } from '../../backup-archive/keys.ts';
import { type ChangeOptions, type ChangeReport, changeCluster } from '../../change/change-cluster.ts';
import { movePlan } from '../../change/move/plan.ts';
import { openCluster } from '../../change/open-cluster.ts';
import { rebalanceOnRequest } from '../../change/phases/rebalance-workloads.ts';
import { type RestoreRequest, upPlan } from '../../change/phases/restore-objects.ts';
import { warnOfCas } from '../../cluster/company-ca/notes.ts';
import type { Context } from '../../core/context.ts';
import { inspectionRequests } from '../../doctor/machines/index.ts';
import { preflight, QUICK_DISK_TEST_MS } from '../../doctor/preflight.ts';
import { isOurs } from '../../spec/owners.ts';
import type { ClusterSpec } from '../../spec/types.ts';

export interface UpReport extends ChangeReport {
  /** The backup key, while this host has the only copy. */
  readonly backupKey?: UncopiedKey;
  /** Absent for an adopted cluster, which runs its owner's. */
  readonly components?: ComponentOrigins;
}

export interface UpOptions extends ChangeOptions {
  /** Machines from which another cluster's data may be deleted. */
  readonly wipeForeign?: readonly string[];
  /** Manual edits of shipped objects to undo. */
  readonly restore?: RestoreRequest;
  /** Also spreads the workloads that this run has not crowded. */
  readonly rebalance?: boolean;
  /** For benchmarks, whose machines are not real. */
  readonly stock?: typeof prefetchArtifacts;
}

/** Brings the cluster in line with its specification, whatever state it is in. Throws changeCluster's errors. */
export function up(ctx: Context, spec: ClusterSpec, options: UpOptions, verb = 'up'): Promise<UpReport> {
  return changeCluster(ctx, spec, { ...options, verb }, async ({ apply }) => {
    const inspections = inspectionRequests(spec, { onlyNew: true, diskMs: QUICK_DISK_TEST_MS });
    const cluster = await openCluster(ctx, spec, options, inspections);
    await rememberArchitectures(spec, cluster.observed.machines);
    warnOfCas(ctx, spec, cluster.observed);
    await preflight(ctx, cluster, options);
    const move = movePlan(cluster);
    const moved = move && (await apply(cluster, move));
    const current = moved ? await openCluster(ctx, spec, options) : cluster;
    const plan = await upPlan(ctx, current, options.restore);
    const rest = options.rebalance ? [...(plan.rest ?? []), rebalanceOnRequest] : plan.rest;
    const applied = await apply(current, { ...plan, rest });
    const report = moved ? afterMove(moved.report, applied.report) : applied.report;
    const key = await uncopiedKey(spec, cluster.observed);
    const { stock = prefetchArtifacts, bundle } = options;
    const mayBuild = report.changes > 0;
    const components = isOurs(spec, 'kubelet') ? await stock(ctx, spec, { bundle, mayBuild }) : undefined;
    return { ...report, components, ...(key === undefined ? {} : { backupKey: key }) };
  });
}

function afterMove(move: ChangeReport, rest: ChangeReport): ChangeReport {
  return {
    ...rest,
    changes: move.changes + rest.changes,
    phases: [...move.phases, ...rest.phases],
    durationMs: move.durationMs + rest.durationMs,
  };
}
