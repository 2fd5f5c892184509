// Checks before a cluster is built or changed. Reports every problem at once that would stop the run half-way.

import type { BundleOpener } from '../artifacts/bundle/open.ts';
import { refuseForeignMachines } from '../change/engine/guards/hosts.ts';
import type { ToolboxOptions } from '../change/engine/toolbox.ts';
import type { OpenCluster } from '../change/open/open-cluster.ts';
import type { Observation } from '../cluster/observed.ts';
import type { Context } from '../core/context.ts';
import type { ErrorCode } from '../core/error-codes.ts';
import { QuorateError } from '../core/errors.ts';
import { throwObstacles } from '../core/obstacles.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { fipsBackupsCheck, relaxedIfBuilt } from './host/fips-backups.ts';
import { HOST_CHECKS, type HostResult, installCommand, runHostCheck, thisHost } from './host/index.ts';
import { growthOf } from './machines/growth.ts';
import { type MachineResult, machineProblems } from './machines/index.ts';
import { probeMachines } from './machines/probes.ts';
import { isNewMachine, reachableMachines } from './machines/types.ts';
import { NOT_INSPECTED } from './machines/unchecked.ts';
import { checkPlan, emitWarnings, unfitMachines } from './obstacles.ts';

/** Checks that preflight skips: they are slow, and can only warn. */
const LEFT_TO_DOCTOR = ['disk-latency'];

const OF_CONNECTIONS = ['machine-reachability', 'machine-clients'];

/** Error codes of failed checks; HOST_UNFIT for others. */
const CODES: Readonly<Record<string, ErrorCode>> = {
  root: 'NOT_ROOT',
  'local-tools': 'HOST_TOOL_MISSING',
  'ssh-tools': 'HOST_TOOL_MISSING',
  'fips-backups': 'HOST_TOOL_MISSING',
  subnets: 'NETWORK_CLASH',
  vip: 'VIP_TAKEN',
  sources: 'ARTIFACT_UNAVAILABLE',
};

/** For a rough measurement of disks. */
export const QUICK_DISK_TEST_MS = 200;

/**
 * Throws an error with every failure: the code of the first failed check of this host, FOREIGN_MACHINE or
 * MACHINE_UNFIT. Emits a warning for other problems.
 */
export async function preflight(ctx: Context, cluster: OpenCluster, options: ToolboxOptions = {}): Promise<void> {
  const [{ spec }, { observed }] = [cluster.fleet, cluster];
  const seen = Object.values(observed.machines);
  await checkThisHost(ctx, spec, observed, options.bundle);
  refuseForeignMachines(spec, observed);
  const input = await probeMachines(ctx, cluster);
  const problems = machineProblems(input);
  const unfit = unfitMachines(input, problems);
  if (unfit.length > 0) throwObstacles([...unfit, ...(await checkPlan(ctx, cluster, options)).refusals]);
  for (const { machine, inspection, isNew } of reachableMachines({ spec, observed }))
    if (isNew && inspection === undefined && machine.driver !== 'local')
      ctx.emit('warning', { text: `ports, firewall and kernel of ${machine.name} are not checked: ${NOT_INSPECTED}` });
  // Warn only about new machines: the first `up` already warned about joined machines.
  const newcomers = seen.flatMap(({ name, facts }) => (facts !== undefined && isNewMachine(facts) ? [name] : []));
  const isNews = ({ id, machines }: MachineResult) =>
    machines.some((name) => newcomers.includes(name)) || (growthOf(input).isGrowing && OF_CONNECTIONS.includes(id));
  emitWarnings(ctx, problems.filter(isNews));
}

async function checkThisHost(
  ctx: Context,
  spec: ClusterSpec,
  observed: Observation,
  bundle?: BundleOpener,
): Promise<void> {
  const input = { host: thisHost(), spec, bundle };
  const createsMachines = Object.values(observed.machines).some(({ state }) => state === 'absent');
  const checks = createsMachines ? HOST_CHECKS.filter(({ id }) => !LEFT_TO_DOCTOR.includes(id)) : [fipsBackupsCheck];
  const results = await Promise.all(
    checks.map(async (check) => relaxedIfBuilt(await runHostCheck(ctx, check, input), observed)),
  );
  const failures = results.filter(({ state }) => state === 'failed');
  const [first] = failures;
  if (!first) {
    for (const { id, state, evidence, fix } of results)
      if (id === fipsBackupsCheck.id && state === 'warning') ctx.emit('warning', { text: `${evidence}; ${fix}` });
    // A clock without NTP is usual in containers.
    for (const { title, evidence } of results.filter(({ id, unchecked }) => unchecked && id !== 'clock'))
      ctx.emit('warning', { text: `not checked: ${title}: ${evidence}` });
    return;
  }
  // One command installs all missing packages, also those that cause only a warning.
  const packages = first.packages && results.flatMap((result) => result.packages ?? []);
  throw new QuorateError(CODES[first.id] ?? 'HOST_UNFIT', failures.map(describe).join('\n'), {
    hint: packages ? installCommand(packages) : (first.fix ?? 'run: quorate doctor'),
    data: { failures: failures.map(({ id, evidence, fix }) => ({ id, evidence, fix })) },
  });
}

function describe({ title, evidence }: HostResult): string {
  return `check failed: ${title}: ${evidence}`;
}
