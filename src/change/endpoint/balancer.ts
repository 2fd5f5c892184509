// quorate's load balancer on the hosts of a kubeadm cluster, and what must be free before it serves a new address.
import type { Observed } from '../../cluster/observe/observed.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { installPackages } from '../../machines/packages.ts';
import { pathsOf } from '../../node/catalogue.ts';
import { haproxy } from '../../node/components/haproxy.ts';
import { keepalived } from '../../node/components/keepalived.ts';
import { HAPROXY_STATS_SOCKET } from '../../node/paths.ts';
import { renderScript } from '../../node/script.ts';
import balancerObstacles from '../../node/scripts/balancer-obstacles.sh';
import { balancerHosts, servedAddresses } from '../../spec/previous-endpoints.ts';
import { splitEndpoint } from '../../spec/syntax.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { removeObsoleteFiles } from '../files/managed-files.ts';
import { SERIAL_LANE, type Step } from '../step.ts';
import { balancerSteps } from '../steps/load-balancers.ts';
import { isBalancerHandedOver, type SeenMachine, seenMachines } from './addresses.ts';
import { endpointBackend } from './backend.ts';

/** keepalived's check needs socat. */
const PACKAGES = ['haproxy', 'keepalived', 'socat'];
const OBSTACLES_SCRIPT = renderScript(balancerObstacles);

/** Running instances of keepalived come first: a new one that they do not know as a peer would take the virtual IP. */
export function hostBalancerSteps(spec: ClusterSpec, observed: Observed, hosts: readonly SeenMachine[]): Step[] {
  const runs = ({ facts }: SeenMachine) => facts.units['keepalived.service']?.active === true;
  return [...hosts.filter(runs), ...hosts.filter((host) => !runs(host))].flatMap((host) => [
    ...packageSteps(host),
    ...balancerSteps(spec, observed, host.machine, SERIAL_LANE),
  ]);
}

function packageSteps({ machine: { name }, facts }: SeenMachine): Step[] {
  const missing = PACKAGES.filter((one) => !facts.packages.includes(one));
  // Without dpkg no package is known. The owner installs them, and refuseObstacles checks that.
  if (missing.length === 0 || facts.packages.length === 0) return [];
  return [
    {
      id: `${name}/balancer-packages`,
      lane: SERIAL_LANE,
      machine: name,
      title: `install ${missing.join(', ')}`,
      why: 'for the load balancer',
      run: (ctx, { fleet, bundle }) => installPackages(ctx, fleet.machine(name), facts, missing, {}, bundle),
    },
  ];
}

/** Removes quorate's load balancer where cluster.yaml has none. */
export function unusedBalancerSteps(spec: ClusterSpec, observed: Observed): Step[] {
  const hosts = balancerHosts(spec);
  if (isBalancerHandedOver(spec, observed)) return [];
  const others = spec.machines.filter((machine) => !hosts.includes(machine));
  return seenMachines(observed, others).flatMap((seen) => removalSteps(seen, SERIAL_LANE, 'not in cluster.yaml'));
}

/** None unless quorate wrote the machine's HAProxy configuration. That file goes last, so that a removal resumes. */
export function removalSteps({ machine: { name }, facts }: SeenMachine, lane: string, why: string): Step[] {
  if ((facts.endpoint?.served ?? []).length === 0) return [];
  return [
    {
      id: `${name}/remove-balancer`,
      lane,
      machine: name,
      title: "stop and remove quorate's load balancer",
      why,
      run: async (ctx, { fleet }) => {
        for (const component of [keepalived, haproxy]) {
          const paths = [...pathsOf(component)].reverse();
          await removeObsoleteFiles(ctx, fleet.machine(name), { units: component.units ?? [], paths });
        }
        // Later steps take the socket for a running HAProxy.
        await fleet.machine(name).exec(ctx, ['rm', '-f', HAPROXY_STATS_SOCKET]);
      },
    },
  ];
}

/** Virtual IPs that quorate's keepalived does not have yet. */
export function newVirtualIps(spec: ClusterSpec, observed: Observed): readonly string[] {
  const known = endpointBackend(spec).heldAddresses(spec, observed);
  const held = known.map((address) => splitEndpoint(address).host);
  return [...new Set(servedAddresses(spec).map(({ vip }) => vip))].filter((vip) => !held.includes(vip));
}

/** Throws VIP_TAKEN, or MACHINE_UNFIT if the load balancer would replace the owner's or find its port taken. */
export async function refuseObstacles(ctx: Context, fleet: Fleet, observed: Observed): Promise<void> {
  const { spec } = fleet;
  const vips = newVirtualIps(spec, observed);
  const ports = endpointBackend(spec).portsToCheck(spec);
  if (vips.length + ports.length === 0) return;
  const found = await mapLimit(seenMachines(observed, balancerHosts(spec)), 8, async ({ machine }) => {
    const argv = ['sh', '-c', OBSTACLES_SCRIPT, 'obstacles', vips.join(' '), [...new Set(ports)].join(' ')];
    const { stdout } = await fleet.machine(machine.name).exec(ctx, argv);
    return stdout.split('\n').flatMap((line) => (line === '' ? [] : [[machine.name, ...line.split('\t')]]));
  });
  const [name, kind, subject, detail] = found.flat()[0] ?? [];
  if (kind === undefined) return;
  const external = 'to use your own load balancer, write: loadBalancer: { type: external }';
  if (kind === 'address') {
    const previous = spec.previousEndpoints?.find(({ host }) => host === subject && host !== spec.endpoint.vip);
    throw new QuorateError(
      'VIP_TAKEN',
      `${subject} is in use: ${name} ${detail ? `finds it at ${detail}` : 'has it'}`,
      {
        hint: previous
          ? `write its entry of previousEndpoints as: { endpoint: "${previous.authority}", type: external }`
          : `choose a free address for controlPlaneEndpoint; ${external}`,
      },
    );
  }
  const [what, hint] = {
    port: [
      `${detail || 'another program'} listens on port ${subject}`,
      `choose another port for controlPlaneEndpoint; ${external}`,
    ],
    program: [`${subject} is not installed, and there is no apt-get`, `install ${PACKAGES.join(', ')} on ${name}`],
  }[kind] ?? [`${subject} belongs to your own load balancer`, `add machines of role loadbalancer; ${external}`];
  throw new QuorateError('MACHINE_UNFIT', `quorate's load balancer cannot run on ${name}: ${what}`, { hint });
}
