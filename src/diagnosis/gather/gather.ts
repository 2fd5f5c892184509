// Gathers all that a diagnosis is made from. Each reading starts when its inputs exist.
// The faults that are known so far decide which paths are probed, which logs are read, and which hosts are compared.

import type { RebootProgress } from '../../change/power/reboot/reboot-progress.ts';
import { displacedNetworkNotes, podRetryNotes } from '../../cluster/health/network/chained-plugins.ts';
import type { RunningInspection } from '../../cluster/observe/inspect-cluster.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { machinesToCompare, pathSuspects, suspectNames } from '../advice/suspects.ts';
import { hostsOf } from '../causes/host-settings.ts';
import { findFaults } from '../faults.ts';
import type { Gathered } from '../gathered.ts';
import { readProfiles } from '../peers/gather.ts';
import { hazardNotes } from '../peers/notes.ts';
import type { Reports } from '../reports/types.ts';
import { readLogs } from './logs.ts';
import { probe } from './probes.ts';
import { readReboots } from './reboots.ts';
import { readReports } from './reports.ts';
import { examineSuspects, prefetchProfiles } from './suspects.ts';

/** For `status`, `health` and the support bundle. Throws only ABORTED. */
export async function gatherQuickly(ctx: Context, fleet: Fleet, inspection: RunningInspection): Promise<Gathered> {
  const [observed, probes, reports] = await Promise.all([
    inspection.inspected,
    probe(ctx, fleet, inspection),
    readReports(ctx, fleet, inspection, false),
  ]);
  const gathered = { observed, probes, reports };
  // Without a fault, an unfinished reboot needs no advice, so its ConfigMap is not worth a request.
  if (findFaults(fleet.spec, gathered).situations.length === 0) return gathered;
  return { ...gathered, reboots: await readReboots(ctx, fleet, observed) };
}

export interface AllGathered extends Gathered {
  readonly reports: Reports;
  readonly reboots: RebootProgress;
}

/** For `diagnose` and stalled waits: also paths, logs and host settings. Throws only ABORTED. */
export async function gatherAll(ctx: Context, fleet: Fleet, inspection: RunningInspection): Promise<AllGathered> {
  const { spec } = fleet;
  prefetchProfiles(ctx, fleet, inspection.observed, machinesToCompare(spec, inspection.observed, [], []));
  const suspectsIn = (whole: Observation): readonly string[] => {
    const first = findFaults(spec, { observed: whole });
    prefetchProfiles(ctx, fleet, whole, machinesToCompare(spec, whole, first.situations, first.unexplained));
    return pathSuspects(spec, first.situations, first.unexplained);
  };
  const [observed, probes, reports, reboots, ...ofNodes] = await Promise.all([
    inspection.inspected,
    probe(ctx, fleet, inspection, suspectsIn),
    readReports(ctx, fleet, inspection, true),
    readReboots(ctx, fleet, inspection.observed),
    displacedNetworkNotes(ctx, fleet, inspection.observed),
    podRetryNotes(ctx, fleet, inspection.observed),
  ]);
  const logs = await readLogs(ctx, fleet, observed, findFaults(spec, { observed, probes }).situations);
  const { situations, unexplained } = findFaults(spec, { observed, probes, logs });
  const suspects = await examineSuspects(ctx, fleet, observed, situations, unexplained);
  const { healthy } = machinesToCompare(spec, observed, situations, unexplained);
  const names = suspectNames(situations, unexplained);
  const read = [...spec.machines.filter(({ name }) => names.includes(name)), ...healthy];
  const hosts = hostsOf(spec, await readProfiles(ctx, fleet, observed, read, healthy), healthy);
  const hazards = await hazardNotes(ctx, fleet, observed, healthy);
  return { observed, probes, reports, reboots, logs, comparisons: { suspects, hosts, hazards }, found: ofNodes.flat() };
}
