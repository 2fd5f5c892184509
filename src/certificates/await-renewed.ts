// Waits until a machine, or a cluster whose certificates had expired, works after a renewal.

import { SERIAL_LANE, type Step } from '../change/plan/step.ts';
import type { Toolbox } from '../change/plan/toolbox.ts';
import { readMemberStatus } from '../cluster/etcd/membership.ts';
import { COMPONENT_LEASES } from '../cluster/kube/elections.ts';
import { whyNotReady } from '../cluster/kube/probe.ts';
import { readLeases, readNodeHeartbeat } from '../cluster/observe/read-kube.ts';
import type { Observation } from '../cluster/observed.ts';
import { runsEtcd } from '../cluster/view/view.ts';
import type { Context } from '../core/context.ts';
import { isPresent } from '../core/reading.ts';
import { waitFor } from '../core/time/wait.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../spec/types.ts';

/** Usually seconds; a component that was stopped twice within ten minutes waits up to a minute for its start. */
const MACHINE_DEADLINE_MS = 180_000;
/** Leases are renewed every 2 s and last 15 s (leaseDurationSeconds). */
const LEASE_MS = 15_000;

/** Waits until the machine works and each component has a leader, before the next machine is touched. */
export async function awaitMachine(
  ctx: Context,
  tools: Toolbox,
  spec: ClusterSpec,
  machine: MachineSpec,
  elected: readonly (typeof COMPONENT_LEASES)[number][] = COMPONENT_LEASES,
): Promise<void> {
  const { name, address } = machine;
  const begun = Date.now();
  const options = {
    condition: `${name} is healthy`,
    deadlineMs: MACHINE_DEADLINE_MS,
    intervalMs: 1_000,
    successes: 2,
  };
  await waitFor(ctx, options, async () => {
    if (runsEtcd(spec, machine)) {
      const { knowsLeader } = await readMemberStatus(ctx, tools.fleet.machine(name));
      if (!knowsLeader) return 'its etcd member has no leader';
    }
    const probe = machine.role === 'control-plane' ? await tools.probe(ctx, address) : { ready: true };
    if (!probe.ready) return whyNotReady(probe);
    const kube = await tools.kube(ctx);
    const isUnresponsive = isNode(machine) && (await readNodeHeartbeat(kube, name)) < begun - LEASE_MS;
    if (isUnresponsive) return 'its kubelet has not renewed its Lease';
    const leases = await readLeases(kube);
    const free = elected.filter((lease) => Date.now() - (leases[lease]?.renewedMs ?? 0) > LEASE_MS);
    return free.length === 0 ? true : `no machine holds ${free.join(' and ')}`;
  });
}

/**
 * A cluster with expired certificates needs minutes to recover once they are renewed: a kubelet without an
 * API waits one minute before it starts pods, and an API server without etcd restarts.
 */
const BACK_DEADLINE_MS = 600_000;

export function awaitApi(observed: Observation): Step {
  return {
    id: 'api',
    lane: SERIAL_LANE,
    title: 'wait until the API answers',
    why: isPresent(observed.kube) ? 'certificates had expired' : 'the API is unreachable',
    run: (ctx, tools) =>
      waitFor(ctx, { condition: 'the API answers', deadlineMs: BACK_DEADLINE_MS, intervalMs: 1_000 }, async () => {
        await tools.kube(ctx);
        return true;
      }),
  };
}
