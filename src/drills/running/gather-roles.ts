// Moves all roles to one machine, the worst one to lose: the virtual IP, the etcd leader and both leases.

import { moveLeaderTo } from '../../change/etcd/move-leader.ts';
import { httpStatus, type KubeClient } from '../../cluster/kube/client.ts';
import type { OutstandingFault } from '../../cluster/observe/drill-faults.ts';
import { readHostNames, withMachineNames } from '../../cluster/observe/lease-holders.ts';
import { observe } from '../../cluster/observe/observe.ts';
import { readLeases } from '../../cluster/observe/read-kube.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { processIdentity } from '../../core/processes/process.ts';
import { timeoutSignal } from '../../core/time/time-factor.ts';
import { waitFor } from '../../core/time/wait.ts';
import { processSignal } from '../faults/process.ts';
import type { RoleHolders } from '../planning/targets.ts';
import { type DrillTools, machinesNamed } from '../tools.ts';
import { healFault } from './healing.ts';

/** A released lease is taken within 4.4 s; a busy host needs more. */
const LEASE_DEADLINE_MS = 60_000;
const HEAL_DEADLINE_MS = 60_000;
const LEASES = ['kube-controller-manager', 'kube-scheduler'] as const;

/**
 * Moves all roles to the machine with the virtual IP, and returns the new roles. Throws WAIT_TIMED_OUT, and
 * DRILL_NO_TARGET if that machine is not a control plane.
 */
export async function colocateLeaders(
  ctx: Context,
  tools: DrillTools,
  run: string,
  roles: RoleHolders,
): Promise<RoleHolders> {
  const { fleet } = tools;
  const name = fleet.controlPlanes.find((machine) => machine.name === roles.vipHolder)?.name;
  if (name === undefined)
    throw new QuorateError('DRILL_NO_TARGET', 'the machine with the virtual IP is not a control plane');
  if (roles.etcdLeader !== name) {
    const observed = await observe(ctx, fleet, { parts: ['etcd'] });
    const id = clusterView(fleet.spec, observed).machine(name).member?.id ?? '';
    for (const step of moveLeaderTo(id, 'the drill needs it').plan(fleet.spec, observed)) await step.run(ctx, tools);
  }
  const elsewhere = LEASES.filter((lease) => roles.leases[lease] !== name);
  await Promise.all(elsewhere.map((lease) => moveLease(ctx, tools, run, lease, name)));
  return { etcdLeader: name, vipHolder: name, leases: Object.fromEntries(LEASES.map((lease) => [lease, name])) };
}

/**
 * Freezes all other candidates and releases the lease on its holder's behalf. Like any fault, this is journalled, has a
 * watchdog, and is always healed. The former holder is killed instead of resumed, because it would act as leader for up
 * to 10 s (client-go leaderelection.go, RenewDeadline).
 */
async function moveLease(
  ctx: Context,
  tools: DrillTools,
  run: string,
  lease: (typeof LEASES)[number],
  to: string,
): Promise<void> {
  const others = tools.fleet.controlPlanes.map(({ name }) => name).filter((name) => name !== to);
  const options = { component: lease, signal: 'STOP' } as const;
  const entry: OutstandingFault = {
    id: `${run}-gather-${lease}`.toLowerCase().replace(/[^a-z0-9]+/g, '-'),
    fault: processSignal.name,
    title: processSignal.title(others, options, tools.fleet),
    targets: others,
    options,
    run,
    since: new Date().toISOString(),
    operator: await processIdentity(process.pid),
  };
  const watchdogSeconds = (2 * LEASE_DEADLINE_MS) / 1000;
  const active = { id: entry.id, targets: machinesNamed(tools, others), options, watchdogSeconds };
  const wait = { condition: `${lease} on ${to} leads`, deadlineMs: LEASE_DEADLINE_MS, intervalMs: 500 };
  const hosts = await readHostNames(ctx, tools.fleet);
  await tools.store.add(entry);
  try {
    await processSignal.prepare?.(ctx, tools, active);
    await processSignal.inject(ctx, tools, active);
    await waitFor(ctx, wait, async () => {
      const kube = await tools.kube(ctx);
      const holder = withMachineNames(tools.fleet.spec, { leases: await readLeases(kube) }, hosts).leases[lease]
        ?.holder;
      if (holder !== undefined && others.includes(holder)) {
        await processSignal.run(ctx, tools, active, holder, 'replace');
        await release(kube, lease);
      }
      return holder === to || `${holder ?? 'nobody'} leads`;
    });
  } finally {
    // Heal even after Ctrl-C.
    await healFault({ ...ctx, signal: timeoutSignal(HEAL_DEADLINE_MS) }, tools, entry);
  }
}

/** Releases the lease like client-go's ReleaseOnCancel. */
async function release(kube: KubeClient, name: string): Promise<void> {
  const about = { name, namespace: 'kube-system' };
  const lease = await kube.get('Lease', about);
  const body = { ...lease, spec: { ...lease.spec, holderIdentity: '', leaseDurationSeconds: 1 } };
  try {
    await kube.replace(`release the lease ${name}`, 'Lease', about, body);
  } catch (error) {
    // 409: the lease changed since it was read, so the next poll decides.
    if (httpStatus(error) !== 409) throw error;
  }
}
