// quorate's load balancer on the hosts of a kubeadm cluster, and what must be free before it serves a new address.
import type { Observed } from '../../cluster/observed.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { hostPort } from '../../core/network/host-port.ts';
import { throwObstacles } from '../../core/obstacles.ts';
import { parseRows } from '../../core/processes/script.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { installPackages } from '../../machines/packages/packages.ts';
import { pathsOf } from '../../node/catalogue.ts';
import { haproxy } from '../../node/load-balancers/haproxy.ts';
import { keepalived } from '../../node/load-balancers/keepalived.ts';
import { HAPROXY_STATS_SOCKET } from '../../node/paths.ts';
import { runScript } from '../../node/scripts/script.ts';
import { balancerHosts, servedAddresses } from '../../spec/network/previous-endpoints.ts';
import { splitEndpoint } from '../../spec/syntax.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { removeObsoleteFiles } from '../files/managed-files.ts';
import { balancerSteps } from '../load-balancers/load-balancers.ts';
import { SERIAL_LANE, type Step } from '../plan/step.ts';
import { isBalancerHandedOver, type SeenMachine, seenMachines, someOf } from './addresses.ts';
import { endpointBackend } from './backend.ts';
import balancerObstacles from './balancer-obstacles.sh';

/** keepalived's check needs socat. */
const PACKAGES = ['haproxy', 'keepalived', 'socat'];
/** Suggested when the endpoint's port is taken. */
const SPARE_PORTS = [9443, 7443, 16443];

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
  const asked = ports.length === 0 ? [] : [...ports, ...SPARE_PORTS];
  const found = await mapLimit(seenMachines(observed, balancerHosts(spec)), 8, async ({ machine }) => {
    const args = [vips.join(' '), [...new Set(asked)].join(' ')];
    const { stdout } = await runScript(ctx, fleet.machine(machine.name), balancerObstacles, args);
    return parseRows(stdout).map((row) => [machine.name, ...row]);
  });
  const records = found
    .flat()
    .map(([name = '', kind = '', subject = '', detail = '']) => ({ name, kind, subject, detail }));
  const free = SPARE_PORTS.find((port) => !records.some(({ subject }) => subject === String(port)));
  const groups = new Map<string, Obstacle>();
  for (const { name, ...one } of records) {
    if (one.kind === 'port' && !ports.includes(Number(one.subject))) continue;
    const group = groups.get(one.subject) ?? { ...one, names: [] };
    groups.set(one.subject, { ...group, names: [...group.names, name] });
  }
  throwObstacles([...groups.values()].map((obstacle) => refusalOf(spec, obstacle, free)));
}

/** A record of balancer-obstacles.sh, and the machines that printed it. */
interface Obstacle {
  readonly names: readonly string[];
  readonly kind: string;
  readonly subject: string;
  readonly detail: string;
}

function refusalOf(spec: ClusterSpec, { names, kind, subject, detail }: Obstacle, freePort?: number): QuorateError {
  const { endpoint } = spec;
  const external = 'to use your own load balancer, write: loadBalancer: { type: external }';
  if (kind === 'address') {
    const previous = spec.previousEndpoints?.find(({ host }) => host === subject && host !== endpoint.vip);
    const text = `${subject} is in use: ${names[0]} ${detail ? `finds it at ${detail}` : 'has it'}`;
    const hint = previous
      ? `write its entry of previousEndpoints as: { endpoint: "${previous.authority}", type: external }`
      : `choose a free address for controlPlaneEndpoint; ${external}`;
    return new QuorateError('VIP_TAKEN', text, { hint, data: { check: 'machine-virtual-ip' } });
  }
  const otherPort =
    freePort !== undefined && subject === String(endpoint.port)
      ? `write in cluster.yaml, below spec: controlPlaneEndpoint: ${hostPort(endpoint.name ?? endpoint.host, freePort)}`
      : `choose another port for controlPlaneEndpoint; ${external}`;
  const hosts = someOf(names);
  const [check, what, hint] = {
    port: ['machine-ports', `${detail || 'another program'} listens on port ${subject}`, otherPort],
    program: [undefined, `${subject} is not installed, and there is no apt-get`, `install ${subject} on ${hosts}`],
  }[kind] ?? [
    'machine-services',
    `${subject} belongs to your own load balancer`,
    `add machines of role loadbalancer; ${external}`,
  ];
  const text = `quorate's load balancer cannot run on ${hosts}: ${what}`;
  return new QuorateError('MACHINE_UNFIT', text, { hint, data: { check } });
}
