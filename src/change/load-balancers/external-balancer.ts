// quorate cannot drain an API server in an external load balancer, so it waits for that balancer's checks of /readyz.
import { hasBackends } from '../../cluster/failover/owners-endpoint.ts';
import { isShuttingDown } from '../../cluster/kube/probe.ts';
import { readMachineFacts } from '../../cluster/machines/machine-facts.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import { sleep, waitFor } from '../../core/time/wait.ts';
import { type Fleet, withLeavingMachines } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { runScript } from '../../node/scripts/script.ts';
import {
  externalDetectionSeconds,
  MIN_SHUTDOWN_DELAY_SECONDS,
  shutdownDelaySeconds,
} from '../../spec/network/balancer-timing.ts';
import { isOurs } from '../../spec/owners.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { runningApiServer, stopDeadlineMs } from '../machine/processes.ts';
import { SERIAL_LANE, type Step, type StepDetail } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import terminateScript from './terminate.sh';

/** The detection time by cluster.yaml. Control planes that are about to leave count, because they have clients. */
function configuredDetectionSeconds({ spec, leaving }: Fleet): number | undefined {
  return externalDetectionSeconds(withLeavingMachines(spec, leaving));
}

/** The configured time, or undefined if the machines show a load balancer without backends, such as kube-vip. */
async function effectiveDetectionSeconds(ctx: Context, fleet: Fleet): Promise<number | undefined> {
  const seconds = configuredDetectionSeconds(fleet);
  if (seconds === undefined || isOurs(fleet.spec, 'balancer')) return seconds;
  const seen = fleet.controlPlanes.map(async ({ name }) => [
    name,
    { facts: await readMachineFacts(ctx, fleet.machine(name)).catch(() => undefined) },
  ]);
  return hasBackends(fleet.spec, { machines: Object.fromEntries(await Promise.all(seen)) }) ? seconds : undefined;
}

/** Waits until the load balancer has had the time to notice API servers that have just become ready. */
export async function awaitBalancer(ctx: Context, fleet: Fleet, machines: readonly string[]): Promise<void> {
  const seconds = await effectiveDetectionSeconds(ctx, fleet);
  if (seconds === undefined) return;
  const text = `${machines.join(', ')}: waiting ${seconds} s for the load balancer (loadBalancer.detectionSeconds)`;
  ctx.emit('note', { text });
  await sleep(seconds * 1000, ctx);
}

/** At most one step, to follow those that start these control planes: others may restart or leave next. */
export function balancerWaitSteps(spec: ClusterSpec, observed: Observation, started: readonly MachineSpec[]): Step[] {
  const names = started.map(({ name }) => name);
  const seconds = externalDetectionSeconds(withLeavingMachines(spec, observed.leaving));
  if (names.length === 0 || seconds === undefined || !hasBackends(spec, observed)) return [];
  return [
    {
      id: 'load-balancer-wait',
      lane: SERIAL_LANE,
      title: `wait for the load balancer to notice ${names.join(', ')}`,
      why: 'an external load balancer needs several health checks',
      isImplied: 'follow-up',
      run: (ctx, { fleet }) => awaitBalancer(ctx, fleet, names),
    },
  ];
}

/**
 * Waits until a replaced API server has stopped. A kubelet that restarts meanwhile would kill the server after one
 * second (kubelet_pods.go, HandlePodCleanups). `isReplaced`: its manifest has just changed.
 */
export async function awaitOldApiServer(
  ctx: Context,
  tools: Toolbox,
  remote: Machine,
  isReplaced: boolean,
): Promise<void> {
  const { fleet } = tools;
  if (configuredDetectionSeconds(fleet) === undefined && shutdownDelaySeconds(fleet.spec) <= MIN_SHUTDOWN_DELAY_SECONDS)
    return;
  const old = await runningApiServer(ctx, remote);
  if (old === undefined || !(isReplaced || isShuttingDown(await tools.probe(ctx, remote.address)))) return;
  const condition = `the old API server of ${remote.name} has stopped`;
  try {
    await waitFor(ctx, { condition, deadlineMs: stopDeadlineMs(old), intervalMs: 500 }, async () =>
      (await runningApiServer(ctx, remote))?.pid === old.pid ? `it serves for ${old.delaySeconds} s first` : true,
    );
  } catch (error) {
    if (ctx.signal.aborted || !hasCode(error, 'WAIT_TIMED_OUT')) throw error;
    // The rest of the change may repair the kubelet, and the health check follows.
    ctx.emit('warning', { text: `the kubelet of ${remote.name} has not stopped the old API server` });
  }
}

/**
 * Stops the API servers of machines that are about to shut down: a shutdown gives them only seconds, and stops etcd at
 * the same time. The manifests stay for the next boot.
 */
export async function leaveBalancer(
  ctx: Context,
  fleet: Fleet,
  { apiServers }: Pick<Observation, 'apiServers'>,
  machines: readonly string[],
): Promise<void> {
  const ready = apiServers.filter((server) => server.ready).map(({ machine }) => machine);
  const going = ready.filter((name) => machines.includes(name));
  // Without another API server, clients gain nothing.
  if (configuredDetectionSeconds(fleet) === undefined || going.length === ready.length) return;
  await Promise.all(going.map((name) => terminateApiServer(ctx, fleet.machine(name))));
}

/** Returns when the API server has served for its shutdown delay. */
export async function terminateApiServer(ctx: Context, remote: Machine): Promise<void> {
  const server = await runningApiServer(ctx, remote);
  if (server === undefined) return;
  await runScript(ctx, remote, terminateScript, [server.pid], { allowFailure: true });
  if (server.delaySeconds === 0) return;
  ctx.emit('note', { text: `${remote.name}: its API server serves for another ${server.delaySeconds} s` });
  await sleep(server.delaySeconds * 1000, ctx);
}

/** For plans: a running API server keeps the delay that it was started with. */
export async function explainEarlyStop(ctx: Context, fleet: Fleet, machine: string): Promise<readonly StepDetail[]> {
  const needed = await effectiveDetectionSeconds(ctx, fleet);
  const server = needed === undefined ? undefined : await runningApiServer(ctx, fleet.machine(machine));
  if (needed === undefined || server === undefined || server.delaySeconds >= needed) return [];
  return [
    {
      warning:
        `the running API server of ${machine} stops ${server.delaySeconds} s after it reports not ready, and the load ` +
        `balancer may need ${needed} s to notice: new connections can fail in between`,
    },
  ];
}
