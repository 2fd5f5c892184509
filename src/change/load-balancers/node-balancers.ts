// Starts, updates and removes the node-local load balancers. change/endpoint moves their clients.

import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import { runsThere } from '../../node/component.ts';
import { NODE_TRUST_ANCHORS_PATH } from '../../node/load-balancers/haproxy.ts';
import { nodeBalancer } from '../../node/load-balancers/node-balancer.ts';
import { nodeBalancerTrust } from '../../node/load-balancers/node-balancer-trust.ts';
import { KUBELET_CONF_PATH } from '../../pki/names.ts';
import { NODE_BALANCER } from '../../spec/network/node-api.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { componentSteps, fileGroupInput } from '../files/node-groups.ts';
import type { ApiPhase, RepairPhase, Step } from '../plan/step.ts';
import { readUse } from './api-connections.ts';
import { anchorSteps, caSteps, withClusterCa } from './load-balancers.ts';

/** Pods of add-ons may still be rolling. */
const UNUSED_DEADLINE_MS = 180_000;

/** Runs before control planes join, so that every node lists them. A new cluster starts with complete lists. */
export const updateNodeBalancers: RepairPhase = {
  id: 'node-balancers',
  title: 'Update the node-local load balancers',
  needs: 'best-effort',
  needsRunningCluster: true,
  plan: (spec, observed) => nodeBalancerSteps(spec, observed),
};

export function nodeBalancerSteps(
  spec: ClusterSpec,
  observed: Observation,
  machines: readonly MachineSpec[] = spec.machines,
): Step[] {
  return machines.flatMap((machine) => {
    const input = runsThere(nodeBalancer, spec, machine) ? fileGroupInput(spec, observed, machine) : undefined;
    if (input === undefined) return [];
    // nodeTrustSteps updates the CA of a node that has joined.
    const isNew = input.facts.files[KUBELET_CONF_PATH] === undefined;
    const later = isNew ? withClusterCa(input) : input;
    return [
      ...(isNew ? caSteps(spec, observed, machine, input.facts) : []),
      ...anchorSteps(later, NODE_TRUST_ANCHORS_PATH, nodeBalancerTrust.id),
      ...componentSteps(later, [nodeBalancer, nodeBalancerTrust]),
    ];
  });
}

/** Runs after the clients have moved to the endpoint. A restore moves no clients, so the next `up` does this. */
export const retireNodeBalancers: ApiPhase = {
  id: 'retire-node-balancers',
  title: 'Remove the node-local load balancers',
  needs: 'api',
  needsRunningCluster: true,
  plan: retireNodeBalancerSteps,
};

function retireNodeBalancerSteps(spec: ClusterSpec, observed: Observation): Step[] {
  return spec.machines.flatMap((machine) => {
    const input = runsThere(nodeBalancer, spec, machine) ? undefined : fileGroupInput(spec, observed, machine);
    return (input === undefined ? [] : componentSteps(input, [nodeBalancer])).map(
      (step): Step => ({
        ...step,
        run: async (ctx, tools) => {
          await awaitUnused(ctx, tools.fleet.machine(machine.name));
          return step.run(ctx, tools);
        },
      }),
    );
  });
}

/** Throws ENDPOINT_IN_USE. */
async function awaitUnused(ctx: Context, machine: Machine): Promise<void> {
  const { authority } = NODE_BALANCER;
  const condition = `nothing on ${machine.name} uses ${authority}`;
  await waitFor(ctx, { condition, deadlineMs: UNUSED_DEADLINE_MS, intervalMs: 1_000 }, async () => {
    const { sockets, files } = await readUse(ctx, machine, [authority]);
    const users = [
      ...sockets.filter(({ peer }) => peer === authority).map(({ program }) => program),
      ...files.map(({ path }) => path).filter((path) => path === KUBELET_CONF_PATH),
    ];
    return users.length === 0 || `used by ${[...new Set(users)].join(', ')}`;
  }).catch((cause: unknown) => {
    if (!hasCode(cause, 'WAIT_TIMED_OUT')) throw cause;
    const hint = 'point these clients to the endpoint, or keep loadBalancer.nodeLocal; then run: quorate up';
    throw new QuorateError('ENDPOINT_IN_USE', messageOf(cause), { cause, hint, data: { address: authority } });
  });
}
