// Gives a cluster its endpoint, or another one: serve it, prove it, then move the clients. Old addresses keep working.

import { runProbe } from '../../cluster/failover/probe.ts';
import type { Observed } from '../../cluster/observed.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import { checkAll } from '../../core/obstacles.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { NODE_BALANCER } from '../../spec/network/node-api.ts';
import { API_SERVER_PORT } from '../../spec/network/ports.ts';
import { balancerHosts } from '../../spec/network/previous-endpoints.ts';
import { isOurs, type Part } from '../../spec/owners.ts';
import { type ClusterSpec, type Endpoint, isNode } from '../../spec/types.ts';
import { forwarderSteps } from '../addons/cluster-objects.ts';
import { type ApiPhase, type Phase, SERIAL_LANE, type Step } from '../plan/step.ts';
import {
  allControlPlanes,
  fixOf,
  isCurrent,
  isJoined,
  nameOf,
  oldAddresses,
  recordedEndpoint,
  type SeenMachine,
  seenMachines,
} from './addresses.ts';
import { hostBalancerSteps, newVirtualIps, refuseObstacles, unusedBalancerSteps } from './balancer.ts';
import { awaitOwnCertificate, certificateSteps, checkPresented, requireSigning } from './certificate.ts';
import { clientWarnings, findClients } from './clients.ts';
import { markDnsSteps, spreadDnsSteps } from './dns.ts';
import { endingAddresses } from './guard.ts';
import { kubeadmConfigSteps } from './kubeadm-config.ts';
import { kubeconfigSteps } from './kubeconfigs.ts';
import { objectSteps } from './objects.ts';

/** keepalived needs two good checks and an election; an external load balancer may need much longer. */
const ENDPOINT_DEADLINE_MS = 120_000;

/** Only the API shows which endpoint the cluster has. */
function phase(id: string, title: string, plan: ApiPhase['plan']): ApiPhase {
  return { id, title, needs: 'api', needsRunningCluster: true, plan };
}

/** Load balancer hosts that are in the cluster, or that will be after the joins. */
function hostsOf(spec: ClusterSpec, observed: Observed, state: 'joined' | 'joining'): readonly SeenMachine[] {
  return seenMachines(observed, balancerHosts(spec)).filter(
    ({ machine }) => (!isNode(machine) || isJoined(observed, machine)) === (state === 'joined'),
  );
}

type Planner = (spec: ClusterSpec, observed: Observed) => Step[];

/** Where quorate owns the part, prepareMachines, rollControlPlanes and formCluster write it with the new endpoint. */
function unlessRendered(part: Part, plan: Planner): Planner {
  return (spec, observed) => (isOurs(spec, part) ? [] : plan(spec, observed));
}

const configSteps = unlessRendered('cluster-objects', kubeadmConfigSteps);
const dnsSteps = unlessRendered('dns', markDnsSteps);
const balancerSteps = unlessRendered('host', (spec, observed) => [
  ...hostBalancerSteps(spec, observed, hostsOf(spec, observed, 'joined')),
  ...unusedBalancerSteps(spec, observed),
]);

export const serveEndpoint: ApiPhase = {
  ...phase('serve-endpoint', 'Serve the endpoint', (spec, observed) => [
    ...endingSteps(spec, observed),
    ...freeAddressSteps(spec, observed),
    ...certificateSteps(spec, observed),
    ...balancerSteps(spec, observed),
  ]),
  precheck: (ctx, { fleet }, observed) =>
    checkAll([() => refuseObstacles(ctx, fleet, observed), () => requireSigning(ctx, fleet, observed)]),
};

function endingSteps(spec: ClusterSpec, observed: Observed): Step[] {
  const addresses = endingAddresses(spec, observed);
  if (addresses.length === 0) return [];
  return [
    {
      id: 'end',
      lane: SERIAL_LANE,
      title: `end ${addresses.join(', ')}`,
      why: 'not in spec.previousEndpoints',
      explain: async (ctx, tools) => clientWarnings(await findClients(ctx, tools, observed, addresses)),
      run: async (ctx) => ctx.emit('note', { text: `the load balancers stop serving ${addresses.join(', ')}` }),
    },
  ];
}

function freeAddressSteps(spec: ClusterSpec, observed: Observed): Step[] {
  const vips = newVirtualIps(spec, observed);
  if (vips.length === 0) return [];
  return [
    {
      id: 'free-address',
      lane: SERIAL_LANE,
      title: `check that ${vips.join(', ')} is free`,
      why: 'it becomes a virtual IP',
      run: (ctx, { fleet }) => refuseObstacles(ctx, fleet, observed),
    },
  ];
}

/** With a short grace period, a kubelet that has only its own API server would be NotReady while that restarts. */
function kubeconfigsAt(when: 'before-roll' | 'after-roll'): Planner {
  return (spec, observed) => {
    const isEarly =
      spec.applicationFailover && spec.loadBalancer.nodeLocal && isCurrent(spec, recordedEndpoint(observed));
    return when === (isEarly ? 'before-roll' : 'after-roll') ? kubeconfigSteps(spec, observed) : [];
  };
}
const [earlyKubeconfigs, lateKubeconfigs] = [kubeconfigsAt('before-roll'), kubeconfigsAt('after-roll')];

export const MOVE_BEFORE_ROLL: readonly Phase[] = [
  phase('check-node-balancers', 'Check the node-local load balancers', (spec, observed) =>
    earlyKubeconfigs(spec, observed).length === 0 ? [] : proofSteps(spec, observed),
  ),
  phase('move-kubelets', 'Move kubelets to the node-local load balancers', earlyKubeconfigs),
];

/** The first phase that moves clients. `up` lists the remaining clients after a run that had it. */
export const MOVE_PHASE_ID = 'move-to-endpoint';

/** They come before new nodes join, and before formCluster writes kubeadm-config. */
export const MOVE_TO_ENDPOINT: readonly Phase[] = [
  phase(MOVE_PHASE_ID, 'Move clients to the endpoint', (spec, observed) => {
    const objects = objectSteps(spec, observed);
    const count = objects.length + lateKubeconfigs(spec, observed).length + configSteps(spec, observed).length;
    return [
      ...forwarderSteps(spec, observed).map((step) => ({ ...step, lane: SERIAL_LANE })),
      ...(count === 0 ? [] : [...proofSteps(spec, observed), ...objects]),
    ];
  }),
  phase('move-kubeconfigs', 'Move kubeconfigs to the endpoint', lateKubeconfigs),
  phase('record-endpoint', 'Record the endpoint', (spec, observed) => [
    ...configSteps(spec, observed),
    ...dnsSteps(spec, observed),
  ]),
];

/** A move to the node-local load balancers alone does not need the endpoint, so it works while that is down. */
function proofSteps(spec: ClusterSpec, observed: Observed): Step[] {
  if (!spec.loadBalancer.nodeLocal) return [proofStep(spec, observed)];
  const fix = `open port ${API_SERVER_PORT} of the control planes to all nodes`;
  const local: Step = {
    id: 'node-local-proof',
    lane: SERIAL_LANE,
    title: `check that every node reaches the API at ${NODE_BALANCER.authority}`,
    why: 'before any client moves',
    run: (ctx, { fleet }) => prove(ctx, fleet, observed, NODE_BALANCER, fix),
  };
  return isCurrent(spec, recordedEndpoint(observed)) ? [local] : [proofStep(spec, observed), local];
}

function proofStep(spec: ClusterSpec, observed: Observed): Step {
  const old = oldAddresses(spec, observed);
  const left = (observed.kube?.apiUsers ?? []).filter(({ manager, address }) => manager && old.includes(address));
  return {
    id: 'proof',
    lane: SERIAL_LANE,
    title: `check that every node reaches the API at ${spec.endpoint.authority}`,
    why: 'before any client moves',
    explain: async (ctx, { fleet }) => [
      ...(await unservedWarnings(ctx, fleet, observed)),
      ...left.map((user) => ({ warning: `${nameOf(user)} keeps ${user.address}: ${fixOf(spec, user)}` })),
    ],
    run: (ctx, { fleet }) => prove(ctx, fleet, observed, spec.endpoint, endpointFix(spec)),
  };
}

async function unservedWarnings(ctx: Context, fleet: Fleet, observed: Observed): Promise<{ warning: string }[]> {
  const { endpoint, loadBalancer, machines } = fleet.spec;
  const [first] = loadBalancer.type === 'external' ? seenMachines(observed, machines) : [];
  const target = `${endpoint.host} ${endpoint.port}`;
  const answer = first && (await runProbe(ctx, fleet.machine(first.machine.name), [target])).get(target);
  if (answer === undefined || answer === 'reached') return [];
  const fix = endpoint.isRoundRobin
    ? endpointFix(fleet.spec)
    : 'start your load balancer, or let quorate run one with loadBalancer: { type: haproxy }';
  return [{ warning: `nothing serves ${endpoint.authority}, so the run will stop here: ${fix}` }];
}

function endpointFix({ endpoint, loadBalancer }: ClusterSpec): string {
  if (endpoint.isRoundRobin) return `give ${endpoint.host} an A record for each control plane`;
  return loadBalancer.type === 'external'
    ? 'make your load balancer pass TCP to the control planes'
    : `open port ${endpoint.port} and VRRP in your firewalls, and check that the network allows a virtual IP`;
}

async function prove(ctx: Context, fleet: Fleet, observed: Observed, endpoint: Endpoint, fix: string): Promise<void> {
  const { machines } = fleet.spec;
  const planes = seenMachines(observed, allControlPlanes(fleet.spec, observed));
  for (const plane of planes) await awaitOwnCertificate(ctx, fleet, plane);
  const ca = planes.map(({ facts }) => facts.certificates[facts.layout.caFile]).find((pem) => pem !== undefined);
  const nodes = seenMachines(observed, machines).filter(({ machine }) => isJoined(observed, machine));
  await mapLimit(nodes, MACHINES_AT_ONCE, ({ machine: { name } }) =>
    waitFor(
      ctx,
      { condition: `${name} reaches ${endpoint.authority}`, deadlineMs: ENDPOINT_DEADLINE_MS, intervalMs: 1_000 },
      () => checkPresented(ctx, fleet.machine(name), endpoint.authority, { names: [endpoint.host], ca }),
    ),
  ).catch((cause: unknown) => {
    if (!hasCode(cause, 'WAIT_TIMED_OUT')) throw cause;
    throw new QuorateError('WAIT_TIMED_OUT', messageOf(cause), { cause, hint: `${fix}; then run: quorate up` });
  });
}

/** After kubeadm's joins. A host that failed to join gets nothing. */
export const finishEndpoint: ApiPhase = {
  ...phase('finish-endpoint', 'Spread the load balancer and DNS', (spec, observed, results) => [
    // The plan is shown before the joins, and made again after them.
    ...hostBalancerSteps(spec, observed, hostsOf(spec, observed, results === undefined ? 'joining' : 'joined')),
    ...spreadDnsSteps(spec, observed),
  ]),
  precheck: (ctx, { fleet }, observed) => refuseObstacles(ctx, fleet, observed),
};
