// Trials: a component fails on purpose while a client writes through the load balancer.
import { createToolbox } from '../change/engine/toolbox.ts';
import { type ConditionResult, describeConditions, evaluate, failed, ok } from '../cluster/findings/condition.ts';
import { connectTo, readOperatorKubeconfig } from '../cluster/kube/connect.ts';
import { COMPONENT_LEASES } from '../cluster/kube/elections.ts';
import { applyObject } from '../cluster/kube/objects.ts';
import { observe } from '../cluster/observe/observe.ts';
import { readLeases } from '../cluster/observe/read-kube.ts';
import type { Context } from '../core/context.ts';
import { hasCode } from '../core/errors.ts';
import { firstLine } from '../core/text.ts';
import { timeoutSignal } from '../core/time/time-factor.ts';
import { formatDuration, type ProbeResult, waitFor } from '../core/time/wait.ts';
import { networkDrop } from '../drills/faults/network.ts';
import type { Fleet } from '../machines/fleet.ts';
import type { MachineProvider } from '../machines/machine.ts';
import { API_SERVER_PORT } from '../spec/network/ports.ts';
import { controlPlanes, type MachineSpec } from '../spec/types.ts';
import type { Goal, Inspection, LabTools } from './exercise.ts';
import { CLUSTER_CONDITIONS } from './goals.ts';
import { balancerOf } from './scene.ts';

/** A temporary failure. Both functions are idempotent. */
export interface Outage {
  /** `cp1 has no power`. */
  readonly title: string;
  begin(ctx: Context): Promise<void>;
  end(ctx: Context): Promise<void>;
}

/** The cluster has to recover without help. A busy host takes many times longer than an idle one. */
const DEADLINE_MS = 90_000;
/** Enough requests that a load balancer misses a dead server (of three) by chance in only 1 of 100 cases. */
const IN_A_ROW = 12;
/** For ending an outage after Ctrl-C. */
const END_DEADLINE_MS = 120_000;
const WHOLE_DEADLINE_MS = 600_000;

/**
 * Whether writes succeed again while the outage lasts. Always ends the outage. `write` gets the start of the outage, in
 * milliseconds since the Unix epoch.
 */
export async function survivesOutage(
  ctx: Context,
  outage: Outage,
  write: (sinceMs: number) => Promise<ProbeResult>,
): Promise<ConditionResult> {
  let [lastMs, longestMs] = [Date.now(), 0];
  const options = {
    condition: `clients can write while ${outage.title}`,
    deadlineMs: DEADLINE_MS,
    successes: IN_A_ROW,
  };
  try {
    await outage.begin(ctx);
    // Take the time only now: the failed component may have renewed its lease just before the outage.
    const sinceMs = Date.now();
    await waitFor(ctx, options, async () => {
      const result = await write(sinceMs);
      if (result !== true) return result;
      longestMs = Math.max(longestMs, Date.now() - lastMs);
      lastMs = Date.now();
      return true;
    });
    return ok(`while ${outage.title}, a client waited ${formatDuration(longestMs)} at most`);
  } catch (error) {
    if (!hasCode(error, 'WAIT_TIMED_OUT') || ctx.signal.aborted) throw error;
    return failed(`while ${outage.title}: ${firstLine(String(error.data.lastError ?? error.message))}`);
  } finally {
    await outage.end({ ...ctx, signal: timeoutSignal(END_DEADLINE_MS) });
  }
}

/** Runs the outages in turn, and stops at the first that clients notice. The cluster recovers after each. */
async function outlastAll(inspection: Inspection, outages: readonly Outage[]): Promise<ConditionResult> {
  const { ctx, fleet } = inspection;
  // Read the kubeconfig first: the machine that has it may be the one that fails.
  const kubeconfig = await readOperatorKubeconfig(ctx, fleet);
  let last: ConditionResult = ok('');
  for (const outage of outages) {
    last = await survivesOutage(ctx, outage, (sinceMs) => writeAnew(inspection, kubeconfig, sinceMs));
    await awaitControlPlane(inspection);
    if (last.state !== 'ok') return last;
  }
  return outages.length === 1 ? last : ok(`${outages.length} tests passed; last test: ${last.detail}`);
}

/** Uses a new connection, so that no response comes from an old one. New pods must be scheduled, too. */
async function writeAnew({ ctx, fleet }: LabTools, kubeconfig: string, sinceMs: number): Promise<ProbeResult> {
  const kube = await connectTo(ctx, fleet, kubeconfig, fleet.spec.endpoint);
  const metadata = { namespace: 'default', name: 'lab-client' };
  await applyObject(kube, { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { at: new Date().toISOString() } });
  const leases = await readLeases(kube);
  const idle = COMPONENT_LEASES.filter((name) => (leases[name]?.renewedMs ?? 0) < sinceMs);
  return idle.length === 0 || `no ${idle.join(' and no ')} is active`;
}

/** Waits for all control plane components. Throws WAIT_TIMED_OUT with the missing components. */
export async function awaitControlPlane({ ctx, fleet }: LabTools): Promise<void> {
  const options = { condition: 'the control plane is complete', deadlineMs: WHOLE_DEADLINE_MS, intervalMs: 2_000 };
  await waitFor(ctx, options, async () => {
    const conditions = evaluate(CLUSTER_CONDITIONS, fleet.spec, await observe(ctx, fleet));
    const missing = conditions.filter(({ state }) => state !== 'ok');
    return missing.length === 0 || describeConditions(missing);
  });
}

/** Labs have only machines that quorate created. */
export function providerOf({ provider, spec }: Fleet): MachineProvider {
  if (provider === undefined) throw new TypeError(`${spec.name} has no machines on this host`);
  return provider;
}

function powerCut(fleet: Fleet, machine: MachineSpec): Outage {
  const provider = providerOf(fleet);
  return {
    title: `${machine.name} has no power`,
    begin: (ctx) => provider.kill(ctx, fleet.spec, machine),
    end: (ctx) => provider.start(ctx, fleet.spec, machine),
  };
}

/** Packets to the API server are lost, as with a dead switch. If quorate dies, the machine ends this itself. */
function unresponsiveApiServer(fleet: Fleet, machine: MachineSpec): Outage {
  const tools = createToolbox(fleet);
  const fault = {
    id: `lab-${machine.name}`,
    targets: [machine],
    options: { peers: 'all', direction: 'input', port: API_SERVER_PORT },
    watchdogSeconds: (2 * DEADLINE_MS) / 1000,
  };
  return {
    title: `the API server of ${machine.name} is unreachable`,
    begin: async (ctx) => {
      await networkDrop.prepare?.(ctx, tools, fault);
      await networkDrop.inject(ctx, tools, fault);
    },
    end: (ctx) => networkDrop.heal(ctx, tools, fault),
  };
}

function restart(fleet: Fleet, machine: MachineSpec): Outage {
  const provider = providerOf(fleet);
  return {
    title: `${machine.name} restarts`,
    begin: async (ctx) => {
      await provider.stop(ctx, fleet.spec, machine);
      await provider.start(ctx, fleet.spec, machine);
    },
    end: (ctx) => provider.start(ctx, fleet.spec, machine),
  };
}

export const survivesPowerCuts: Goal = {
  id: 'power-cuts',
  title: 'clients can write while any control plane has no power',
  isTrial: true,
  check: (inspection) =>
    outlastAll(
      inspection,
      controlPlanes(inspection.spec).map((machine) => powerCut(inspection.fleet, machine)),
    ),
};

export const avoidsUnreachableServers: Goal = {
  id: 'silent-api-server',
  title: 'clients can write while any API server is unreachable',
  isTrial: true,
  check: (inspection) =>
    outlastAll(
      inspection,
      controlPlanes(inspection.spec).map((machine) => unresponsiveApiServer(inspection.fleet, machine)),
    ),
};

export const balancerRestarts: Goal = {
  id: 'restart',
  title: 'the load balancer works again after a restart of its machine',
  isTrial: true,
  check: (inspection) => outlastAll(inspection, [restart(inspection.fleet, balancerOf(inspection.spec))]),
};
