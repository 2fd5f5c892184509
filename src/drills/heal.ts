// `quorate drill heal` and other cleanup after drills.
import { changeCluster } from '../change/engine/change-cluster.ts';
import { refuseForeignMachines } from '../change/engine/guards/hosts.ts';
import { MACHINES_ONLY } from '../change/engine/pass.ts';
import { createToolbox } from '../change/engine/toolbox.ts';
import { type DriverOptions, openFleet } from '../change/open/open-fleet.ts';
import type { CheckedCondition } from '../cluster/findings/condition.ts';
import { awaitHealthy } from '../cluster/health/await-healthy.ts';
import type { OutstandingFault } from '../cluster/observe/drill-faults.ts';
import { observe } from '../cluster/observe/observe.ts';
import type { Context } from '../core/context.ts';
import { hasCode, messageOf } from '../core/errors.ts';
import { firstLine } from '../core/text.ts';
import { timeoutSignal } from '../core/time/time-factor.ts';
import type { Fleet } from '../machines/fleet.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { type DependencyOptions, type DrillDependencies, drillDependencies } from './parts.ts';
import { NAMESPACE } from './probes/api.ts';
import { ETCD_PREFIX } from './probes/etcd.ts';
import { forgetTargets, openFaultJournal } from './storage/fault-journal.ts';

export interface HealOptions extends DriverOptions, DependencyOptions {
  /** How long to wait for a healthy cluster, milliseconds. */
  readonly healthDeadlineMs?: number;
}

export interface HealReport {
  readonly cluster: string;
  readonly healed: readonly OutstandingFault[];
  readonly left: readonly OutstandingFault[];
  readonly healthy: boolean;
  readonly conditions: readonly CheckedCondition[];
}

/**
 * Heals the faults of earlier drills, waits until the cluster is healthy, and removes what drills put into it.
 * Idempotent. Throws LOCKED, DRILL_JOURNAL_DAMAGED, FOREIGN_MACHINE, ABORTED.
 */
export async function healDrills(ctx: Context, spec: ClusterSpec, options: HealOptions = {}): Promise<HealReport> {
  const parts = drillDependencies(options);
  const { healthDeadlineMs: deadlineMs } = options;
  const store = openFaultJournal(spec.name);
  return changeCluster(ctx, spec, { verb: 'drill heal' }, async (change) => {
    const fleet = openFleet(ctx, spec, options);
    // The API itself may be down because of a fault.
    const observed = await observe(ctx, fleet, MACHINES_ONLY);
    refuseForeignMachines(spec, observed);
    return change.alone({ fleet, observed }, async (alone) => {
      const { healed, failures } = await parts.healOutstanding(alone, { ...createToolbox(fleet), store });
      warnOf(ctx, failures);
      const wait = { condition: 'the cluster is healthy again', observeCluster: parts.observe };
      const health = await awaitHealthy(alone, fleet, deadlineMs === undefined ? wait : { ...wait, deadlineMs });
      await cleanUpDrills(alone, fleet, parts);
      const left = await store.list();
      const healthy = left.length === 0 && health.failed.length === 0;
      return { cluster: spec.name, healed, left, healthy, conditions: health.conditions };
    });
  });
}

function warnOf(ctx: Context, failures: readonly unknown[]): void {
  for (const failure of failures) ctx.emit('warning', { text: `faults not healed: ${messageOf(failure)}` });
}

/** Timeout for the cleanup, which needs a reachable cluster. */
const CLEAN_UP_MS = 60_000;

/**
 * Removes what drills put into the cluster, also after Ctrl-C. `alone`: the context of the operator's lock; if that was
 * lost, another operator may be drilling. Never throws.
 */
export async function cleanUpDrills(
  alone: Context,
  fleet: Fleet,
  parts: Pick<DrillDependencies, 'removeWorkload'>,
): Promise<void> {
  if (hasCode(alone.signal.reason, 'LOCKED')) return;
  try {
    await parts.removeWorkload({ ...alone, signal: timeoutSignal(CLEAN_UP_MS) }, fleet);
  } catch (error) {
    const left = `namespace ${NAMESPACE} and the keys under ${ETCD_PREFIX} in etcd may remain`;
    alone.emit('warning', {
      text: `${left}: ${firstLine(messageOf(error))}; quorate drill heal removes them`,
      isLeftUndone: true,
    });
  }
}

/** Heals faults before machines leave the cluster. Faults that cannot be healed stay in the journal, with a warning. */
export async function healBeforeLeaving(ctx: Context, fleet: Fleet, options: DependencyOptions = {}): Promise<void> {
  const store = openFaultJournal(fleet.spec.name);
  try {
    warnOf(ctx, (await drillDependencies(options).healOutstanding(ctx, { ...createToolbox(fleet), store })).failures);
  } catch (error) {
    if (ctx.signal.aborted) throw error;
    ctx.emit('warning', { text: `drill faults are still active: ${messageOf(error)}; quorate drill heal tries again` });
  }
}

/** Removes a destroyed machine from the fault journal: its faults are gone with it. Never throws. */
export async function forgetMachineFaults(ctx: Context, cluster: string, machine: string): Promise<void> {
  try {
    await forgetTargets(cluster, [machine]);
  } catch (error) {
    ctx.emit('warning', { text: messageOf(error) });
  }
}
