// Builds a cluster or brings it in line with cluster.yaml, for `up`, `apply` and `upgrade`.

import { rememberArchitectures } from '../../artifacts/architectures.ts';
import { type ComponentOrigins, prefetchArtifacts } from '../../artifacts/stock.ts';
import { uncopiedKey } from '../../backup/uncopied-key.ts';
import type { UncopiedKey } from '../../backup-archive/keys.ts';
import {
  type Change,
  type ChangeOptions,
  type ChangeReport,
  changeCluster,
} from '../../change/engine/change-cluster.ts';
import { refuseDamagedMembers } from '../../change/move/members.ts';
import { type OpenOptions, openCluster } from '../../change/open/open-cluster.ts';
import { openFleet } from '../../change/open/open-fleet.ts';
import { prepareHost } from '../../change/up/prepare-host.ts';
import { type UpRequest, upPlan } from '../../change/up/up-plan.ts';
import { warnOfCas } from '../../cluster/certificates/notes.ts';
import { unreadHostFiles } from '../../cluster/named-files/notes.ts';
import { withoutPreviousNetwork } from '../../cluster/network/former-network.ts';
import { observe } from '../../cluster/observe/observe.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { inspectionRequests } from '../../doctor/machines/index.ts';
import { preflight, QUICK_DISK_TEST_MS } from '../../doctor/preflight.ts';
import { isOurs } from '../../spec/owners.ts';
import type { ClusterSpec } from '../../spec/types.ts';

export interface UpReport extends ChangeReport {
  /** The backup key, from the run that first copies it to the control planes. */
  readonly backupKey?: UncopiedKey;
  /** Absent for an adopted cluster, which runs its owner's. */
  readonly components?: ComponentOrigins;
}

export interface UpOptions extends ChangeOptions, UpRequest, Pick<OpenOptions, 'takesNewDefaults'> {
  /** Machines from which another cluster's data may be deleted. */
  readonly wipeForeign?: readonly string[];
  /** For benchmarks, whose machines are not real. */
  readonly stock?: typeof prefetchArtifacts;
}

/** Brings the cluster in line with its specification, whatever state it is in. Throws changeCluster's errors. */
export function up(ctx: Context, spec: ClusterSpec, wanted: UpOptions, verb = 'up'): Promise<UpReport> {
  // What follows a repair or a move in the same run gets no new default.
  const { takesNewDefaults, ...options } = wanted;
  return changeCluster(ctx, spec, { ...options, verb }, async ({ apply }) => {
    const inspections = inspectionRequests(spec, { onlyNew: true, diskMs: QUICK_DISK_TEST_MS });
    const cluster = await openCluster(ctx, spec, { ...options, takesNewDefaults }, inspections);
    await rememberArchitectures(spec, cluster.observed.machines);
    warnOfCas(ctx, spec, cluster.observed);
    for (const { title } of unreadHostFiles(spec, cluster.observed.hostFiles)) ctx.emit('warning', { text: title });
    await preflight(ctx, cluster, options);
    const plan = await upPlan(ctx, cluster, options);
    const { report: first } = await apply(cluster, plan);
    const report = plan.mode === 'move' ? joined(first, await afterMove(ctx, spec, apply, options)) : first;
    if (report.changes === 0) await prepareHost.record?.(ctx, cluster.fleet);
    const key = await uncopiedKey(spec, cluster.observed);
    const { stock = prefetchArtifacts, bundle } = options;
    const mayBuild = report.changes > 0;
    const installed = withoutPreviousNetwork(cluster.fleet.spec);
    const components = isOurs(spec, 'kubelet') ? await stock(ctx, installed, { bundle, mayBuild }) : undefined;
    return { ...report, components, ...(key === undefined ? {} : { backupKey: key }) };
  });
}

async function afterMove(
  ctx: Context,
  spec: ClusterSpec,
  apply: Change['apply'],
  options: UpOptions,
): Promise<ChangeReport> {
  const fleet = openFleet(ctx, spec, options);
  // openCluster would wait for such a member, because its host has just booted.
  await refuseDamagedMembers(ctx, { fleet, observed: await observe(ctx, fleet, { parts: ['etcd'] }) });
  const cluster = await openCluster(ctx, spec, options);
  const plan = await upPlan(ctx, cluster, options);
  if (plan.mode !== 'move') return (await apply(cluster, plan)).report;
  throw new QuorateError('MACHINE_UNFIT', 'another host has appeared at a new address during the move', {
    hint: 'move it too: quorate up',
  });
}

function joined(move: ChangeReport, rest: ChangeReport): ChangeReport {
  return {
    ...rest,
    changes: move.changes + rest.changes,
    phases: [...move.phases, ...rest.phases],
    durationMs: move.durationMs + rest.durationMs,
  };
}
