// Checks this host and the machines of a cluster.

import { needsDiscovery } from '../change/open/known-release.ts';
import { type OpenCluster, openCluster } from '../change/open/open-cluster.ts';
import type { DriverOptions } from '../change/open/open-fleet.ts';
import { type Observation, whyUnread } from '../cluster/observed.ts';
import { published, stateOf, worstOf } from '../core/check.ts';
import type { Context } from '../core/context.ts';
import { isOurs } from '../spec/owners.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { checkFenceDevices } from './fence-devices.ts';
import { relaxedIfBuilt } from './host/fips-backups.ts';
import { HOST_CHECKS, type Host, type HostCheck, type HostResult, runHostCheck, thisHost } from './host/index.ts';
import { isLocal } from './host/types.ts';
import { inspectionRequests, type MachineResult, runMachineChecks } from './machines/index.ts';
import { probeMachines } from './machines/probes.ts';
import { withQueries } from './machines/queries.ts';
import { reachableMachines } from './machines/types.ts';
import { checkPlan } from './obstacles.ts';

export interface DoctorReport {
  readonly cluster: string;
  /** Absent for a cluster that quorate builds. */
  readonly adopted?: true;
  /** failed: `quorate up` would fail. ok: every check that applies was made. */
  readonly verdict: 'ok' | 'warning' | 'failed';
  /** Machines that answer, and whose ports, firewalls and kernel modules are unknown. */
  readonly uninspected?: readonly string[];
  readonly checks: readonly (HostResult & Partial<Pick<MachineResult, 'machines'>>)[];
}

/** How long etcd disk latency is measured. */
const DISK_MS = 2_500;

/** For tests. */
export interface DoctorOptions extends DriverOptions {
  readonly host?: Host;
  readonly checks?: readonly HostCheck[];
}

/** Runs the host checks one by one, so that nothing disturbs the disk measurement, then checks machines in parallel. */
export async function doctor(ctx: Context, spec: ClusterSpec, options: DoctorOptions = {}): Promise<DoctorReport> {
  const input = { host: options.host ?? thisHost(), spec };
  const checks: HostResult[] = [];
  for (const check of options.checks ?? HOST_CHECKS) {
    const start = Date.now();
    ctx.emit('condition.changed', { condition: check.title, state: 'running', elapsedMs: 0 });
    const result = await runHostCheck(ctx, check, input);
    const state = result.state === 'warning' ? 'ok' : result.state;
    const elapsedMs = Date.now() - start;
    ctx.emit('condition.changed', { condition: check.title, state, detail: result.evidence, elapsedMs });
    checks.push(result);
  }
  const { checks: ofMachines, uninspected, machines } = await checkMachines(ctx, spec, options);
  const ofDevices = await checkFenceDevices(ctx, spec, machines);
  const all = [...checks.map((result) => relaxedIfBuilt(result, { machines })), ...ofMachines, ...ofDevices];
  return {
    cluster: spec.name,
    ...(isOurs(spec, 'host') ? {} : { adopted: true }),
    verdict: verdictOf(all),
    checks: all,
    uninspected,
  };
}

async function checkMachines(
  ctx: Context,
  spec: ClusterSpec,
  options: DoctorOptions,
): Promise<Pick<DoctorReport, 'checks' | 'uninspected'> & Pick<Observation, 'machines'>> {
  // Only root can enter local machines; a check of this host reports that.
  if (isLocal(spec) && !(options.host ?? thisHost()).isRoot) return { checks: [], machines: {} };
  const inspections = inspectionRequests(spec, { onlyNew: false, diskMs: DISK_MS });
  const cluster = await openCluster(ctx, spec, { ...options, nextBoot: true, takesNewDefaults: true }, inspections);
  const { observed } = cluster;
  const answers = answerResults(spec, observed);
  const seen = reachableMachines({ spec, observed });
  if (seen.length === 0) return { checks: answers, machines: observed.machines };
  const uninspected = seen.flatMap(({ machine, inspection }) => (inspection === undefined ? [machine.name] : []));
  const input = await withQueries(ctx, cluster.fleet, await probeMachines(ctx, cluster));
  const results = [...answers, ...runMachineChecks(input)];
  return {
    machines: observed.machines,
    checks: await withRefusals(ctx, cluster, results),
    ...(uninspected.length === 0 ? {} : { uninspected }),
  };
}

/** Adds what `plan` refuses. A refusal replaces the passed check that it contradicts. */
async function withRefusals(
  ctx: Context,
  cluster: OpenCluster,
  results: readonly MachineResult[],
): Promise<readonly HostResult[]> {
  const about = { id: 'plan', title: 'the plan has no other obstacle' };
  const { refusals } = await checkPlan(ctx, cluster, {});
  const { spec } = cluster.fleet;
  const why = needsDiscovery(spec)
    ? `the components of ${spec.kubernetesVersion} are not known yet; run: quorate plan`
    : whyUnread(cluster.observed, 'cluster');
  if (refusals.length === 0)
    return [...results, { ...about, ...published(why ? 'unknown' : 'ok'), evidence: why ?? 'as quorate plan' }];
  const failures = refusals.flatMap(({ message, hint, data }): HostResult[] => {
    if (results.some(({ evidence }) => evidence === message)) return [];
    const { id, title } = results.find((result) => result.id === data.check) ?? about;
    return [{ id, title, state: 'failed', evidence: message, fix: hint }];
  });
  const isContradicted = (result: MachineResult) =>
    ['ok', 'not-applicable'].includes(stateOf(result)) && failures.some(({ id }) => id === result.id);
  return [...results.filter((result) => !isContradicted(result)), ...failures];
}

function answerResults(spec: ClusterSpec, { machines }: Observation): readonly MachineResult[] {
  const about = { id: 'machine-answers', title: 'every machine answers' };
  const unreachable = spec.machines.flatMap(({ name }): MachineResult[] => {
    const error = machines[name]?.error;
    return error === undefined
      ? []
      : [{ ...about, state: 'failed', evidence: error.message, fix: error.hint, machines: [name] }];
  });
  const seen = spec.machines.map(({ name }) => name).filter((name) => machines[name]?.facts !== undefined);
  const off = spec.machines.map(({ name }) => name).filter((name) => machines[name]?.state === 'stopped');
  if (off.length > 0)
    return [
      ...unreachable,
      { ...about, state: 'warning', evidence: `off: ${off.join(', ')}`, fix: 'quorate up', machines: off },
    ];
  if (unreachable.length > 0 || seen.length === 0) return unreachable;
  return [{ ...about, state: 'ok', evidence: seen.join(', '), machines: seen }];
}

function verdictOf(checks: readonly HostResult[]): DoctorReport['verdict'] {
  const worst = worstOf(checks.map(stateOf));
  return worst === 'unknown' ? 'warning' : worst === 'not-applicable' ? 'ok' : worst;
}
