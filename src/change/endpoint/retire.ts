// What must be true of the endpoint before a control plane of a kubeadm cluster is removed.
import type { Observed } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { balancerHosts } from '../../spec/network/previous-endpoints.ts';
import { splitEndpoint } from '../../spec/syntax.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../../spec/types.ts';
import { readUse } from '../load-balancers/api-connections.ts';
import type { Step } from '../plan/step.ts';
import { apiServerAddresses, coreClients, seenMachines } from './addresses.ts';
import { removalSteps } from './balancer.ts';
import { clientWarnings, findClients } from './clients.ts';
import { inUse } from './guard.ts';

const ADD_ENDPOINT = 'give the cluster an endpoint (docs/guides/one-to-three.md), then run: quorate up';

/**
 * The first steps of a machine's removal. Throws ENDPOINT_IN_USE while the cluster depends on its address or its
 * load balancer. For an unreachable machine there is nothing left to protect.
 */
export function beforeRetiring(spec: ClusterSpec, observed: Observed, machine: MachineSpec, lane: string): Step[] {
  const [seen] = seenMachines(observed, [machine]);
  if (seen === undefined) return [];
  refuseLastBalancer(spec, observed, machine);
  const removal = removalSteps(seen, lane, 'so that the virtual IP moves first');
  if (seen.facts.layout.components['kube-apiserver']?.pid === undefined) return removal;
  const addresses = apiServerAddresses(observed, machine);
  const clients = coreClients(spec, observed).filter(
    (one) => addresses.includes(one.address) && one.machine !== machine.name,
  );
  if (clients[0] !== undefined)
    throw inUse(clients[0].address, clients, spec.endpoint.isDirect ? ADD_ENDPOINT : 'run: quorate up');
  const check: Step = {
    id: `${machine.name}/clients`,
    lane,
    machine: machine.name,
    title: 'check that the endpoint does not depend on it',
    why: `${addresses[0]} stops working`,
    explain: async (ctx, tools) => {
      const found = await findClients(ctx, tools, observed, addresses);
      return clientWarnings({
        ...found,
        clients: found.clients.filter((client) => client.machine !== machine.name),
      });
    },
    run: (ctx, { fleet }) => refuseNameOfMachine(ctx, fleet, observed, machine),
  };
  return [check, ...removal];
}

function refuseLastBalancer(spec: ClusterSpec, observed: Observed, { name }: MachineSpec): void {
  const running = seenMachines(observed, balancerHosts(spec)).filter(
    ({ facts }) => facts.units['keepalived.service']?.active && facts.units['haproxy.service']?.active,
  );
  if (running.length !== 1 || running[0]?.machine.name !== name) return;
  throw new QuorateError('ENDPOINT_IN_USE', `${name} runs the only load balancer for ${spec.endpoint.authority}`, {
    hint: 'start the load balancers of the other machines: quorate up',
  });
}

/** An endpoint is often only a name for the first control plane, in DNS or in /etc/hosts. */
async function refuseNameOfMachine(
  ctx: Context,
  fleet: Fleet,
  observed: Observed,
  retired: MachineSpec,
): Promise<void> {
  const { authority, vip } = fleet.spec.endpoint;
  const others = fleet.spec.machines.filter((machine) => isNode(machine) && machine.name !== retired.name);
  for (const { machine } of seenMachines(observed, vip === undefined || vip === retired.address ? others : [])) {
    const { resolved } = await readUse(ctx, fleet.machine(machine.name), [authority]);
    if (resolved.length === 0 || resolved.some(({ target }) => splitEndpoint(target).host !== retired.address))
      continue;
    throw new QuorateError(
      'ENDPOINT_IN_USE',
      `on ${machine.name}, the endpoint ${authority} leads only to ${retired.name}`,
      {
        hint: 'point the name to a load balancer, or change the endpoint (docs/guides/change-the-endpoint.md)',
      },
    );
  }
}
