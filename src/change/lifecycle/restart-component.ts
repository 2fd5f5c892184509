// Restarts one component of the control plane, after its clients and roles have moved away.

import type { ControlPlaneComponent } from '../../cluster/advice/restart.ts';
import { memberDeadlineMs, readMemberStatus } from '../../cluster/etcd/membership.ts';
import { whyNotReady } from '../../cluster/kube/probe.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import type { ComponentLayout } from '../../node/facts/layout.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { awaitBalancer } from '../load-balancers/external-balancer.ts';
import { isRunning, runningApiServer, stopProgram } from '../machine/processes.ts';
import { type RepairPhase, SERIAL_LANE, type Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { abandon, handOverRoles, isBalanced, modeFor, type Outage } from './out-of-service.ts';

/** An API server first loads all objects into its caches. */
const START_DEADLINE_MS = 180_000;
const COPIES_DIR = '/root/';

export function restartPhase(machine: MachineSpec, component: ControlPlaneComponent): RepairPhase {
  return {
    id: 'restart-component',
    title: `Restart ${component} on ${machine.name}`,
    needs: 'best-effort',
    plan: (spec, observed) => [restartStep(spec, observed, machine, component)],
  };
}

function restartStep(
  spec: ClusterSpec,
  observed: Observation,
  machine: MachineSpec,
  component: ControlPlaneComponent,
): Step {
  const { name, role } = machine;
  const view = clusterView(spec, observed);
  const { facts } = view.machine(name);
  const layout = facts?.layout.components[component];
  const hint = 'find the cause: quorate diagnose';
  if (facts === undefined) throw new QuorateError('MACHINE_UNREACHABLE', `${name} does not respond`, { hint });
  if (layout === undefined)
    throw new QuorateError('MACHINE_UNFIT', `${name} has no manifest or unit of ${component}`, { hint });
  const title = `restart ${component}`;
  // An API server fails requests while its member is down.
  const components = component === 'etcd' && role === 'control-plane' ? [component, 'kube-apiserver'] : [component];
  const outage: Outage = { machine, what: title, components, mode: modeFor(spec, observed, machine) };
  // If no API server is ready and etcd has no leader, there is no quorum to protect.
  const isServing = view.leader !== undefined || observed.apiServers.some(({ ready }) => ready);
  const isGated = isServing && (component === 'etcd' || component === 'kube-apiserver') && view.quorum.voters > 0;
  return {
    id: `${name}/restart`,
    lane: SERIAL_LANE,
    machine: name,
    title,
    why: 'requested',
    details: layout.copies?.map((path) => `move ${path}, a second manifest of the pod, to ${COPIES_DIR}`),
    ...(isGated && { disruption: { machine: name, kind: 'restart' } }),
    run: async (ctx, tools) => {
      try {
        await handOverRoles(ctx, tools, outage);
        await restart(ctx, tools.fleet.machine(name), component, layout);
        await awaitComponent(ctx, tools, name, component);
      } finally {
        await abandon(ctx, tools, outage);
      }
      if (component === 'kube-apiserver' && isBalanced(tools, machine)) await awaitBalancer(ctx, tools.fleet, [name]);
    },
  };
}

async function restart(ctx: Context, remote: Machine, component: string, layout: ComponentLayout): Promise<void> {
  const { unit, pid, copies = [], differingFlags = [] } = layout;
  const restartUnit = (name: string) => remote.exec(ctx, ['systemctl', 'restart', name], { timeoutMs: 180_000 });
  if (unit !== undefined) return void (await restartUnit(unit));
  if (copies.length > 0) await remote.exec(ctx, ['mv', '--backup=numbered', '--', ...copies, COPIES_DIR]);
  const server = component === 'kube-apiserver' ? await runningApiServer(ctx, remote) : undefined;
  // A new kubelet reads the manifests again, and forgets its back-off.
  if (pid === undefined || copies.length > 0 || differingFlags.length > 0) await restartUnit('kubelet.service');
  if (pid !== undefined) await stopProgram(ctx, remote, component, server?.delaySeconds);
}

/** Waits until the component serves. Throws WAIT_TIMED_OUT. */
export async function awaitComponent(
  ctx: Context,
  tools: Toolbox,
  name: string,
  component: ControlPlaneComponent,
): Promise<void> {
  const remote = tools.fleet.machine(name);
  const deadlineMs = START_DEADLINE_MS + (component === 'etcd' ? await memberDeadlineMs(ctx, remote) : 0);
  const wait = { condition: `${component} on ${name} serves again`, deadlineMs, intervalMs: 1_000, successes: 3 };
  await waitFor(ctx, wait, async () => {
    if (!(await isRunning(ctx, remote, component))) return 'it is not running';
    if (component === 'etcd') return (await readMemberStatus(ctx, remote)).knowsLeader || 'the member has no leader';
    const probe = component === 'kube-apiserver' ? await tools.probe(ctx, remote.address) : undefined;
    return probe === undefined || probe.ready || whyNotReady(probe);
  }).catch((error: unknown) => {
    if (!hasCode(error, 'WAIT_TIMED_OUT')) throw error;
    throw new QuorateError(error.code, error.message, { hint: 'find the cause: quorate diagnose', data: error.data });
  });
}
