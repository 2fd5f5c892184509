// Gathers all that a diagnosis is made from. Each reading starts when its inputs exist.
// The faults that are known so far decide which paths are probed, which logs are read, and which hosts are compared.

import { displacedNetworkNotes, podRetryNotes } from '../../cluster/health/network/chained-plugins.ts';
import type { RunningInspection } from '../../cluster/observe/inspect-cluster.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { machinesToCompare, pathSuspects, suspectNames } from '../advice/suspects.ts';
import { hostsOf } from '../causes/host-settings.ts';
import { type Faults, findFaults } from '../faults.ts';
import type { Gathered } from '../gathered.ts';
import { readProfiles } from '../peers/gather.ts';
import { hazardNotes } from '../peers/notes.ts';
import type { Reports } from '../reports/types.ts';
import { readLogs } from './logs.ts';
import { probe } from './probes.ts';
import { readReports } from './reports.ts';
import { examineSuspects, prefetchProfiles } from './suspects.ts';

/** For `status`, `health` and the support bundle. Throws only ABORTED. */
export async function gatherQuickly(ctx: Context, fleet: Fleet, inspection: RunningInspection): Promise<Gathered> {
  const [observed, probes, reports] = await Promise.all([
    inspection.inspected,
    probe(ctx, fleet, inspection),
    readReports(ctx, fleet, inspection, false),
  ]);
  return { observed, probes, reports };
}

export interface AllGathered extends Gathered {
  readonly reports: Reports;
}

/** An unfinished operation would hide the symptoms on its machines, whose logs may show what would stop it again. */
const faultsSoFar = (spec: ClusterSpec, gathered: Gathered): Faults => findFaults(spec, { ...gathered, isOfRun: true });

/** For `diagnose` and stalled waits: also paths, logs and host settings. Throws only ABORTED. */
export async function gatherAll(ctx: Context, fleet: Fleet, inspection: RunningInspection): Promise<AllGathered> {
  const { spec } = fleet;
  prefetchProfiles(ctx, fleet, inspection.observed, machinesToCompare(spec, inspection.observed, [], []));
  const suspectsIn = (whole: Observation): readonly string[] => {
    const first = faultsSoFar(spec, { observed: whole });
    prefetchProfiles(ctx, fleet, whole, machinesToCompare(spec, whole, first.situations, first.unexplained));
    return pathSuspects(spec, first.situations, first.unexplained);
  };
  const [observed, probes, reports, ...ofNodes] = await Promise.all([
    inspection.inspected,
    probe(ctx, fleet, inspection, suspectsIn),
    readReports(ctx, fleet, inspection, true),
    displacedNetworkNotes(ctx, fleet, inspection.observed),
    podRetryNotes(ctx, fleet, inspection.observed),
  ]);
  const logs = await readLogs(ctx, fleet, observed, faultsSoFar(spec, { observed, probes }).situations);
  const { situations, unexplained } = faultsSoFar(spec, { observed, probes, logs });
  const suspects = await examineSuspects(ctx, fleet, observed, situations, unexplained);
  const { healthy } = machinesToCompare(spec, observed, situations, unexplained);
  const names = suspectNames(situations, unexplained);
  const read = [...spec.machines.filter(({ name }) => names.includes(name)), ...healthy];
  const hosts = hostsOf(spec, await readProfiles(ctx, fleet, observed, read, healthy), healthy);
  const hazards = await hazardNotes(ctx, fleet, observed, healthy);
  return { observed, probes, reports, logs, comparisons: { suspects, hosts, hazards }, found: ofNodes.flat() };
}
