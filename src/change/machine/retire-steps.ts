// How a machine leaves the cluster.

import { CORDON_MARK, cordonNode, deleteNode } from '../../cluster/kube/cordon.ts';
import { DRAIN_DEADLINE_MS, drainNode } from '../../cluster/kube/drain.ts';
import type { Observed } from '../../cluster/observe/observed.ts';
import { clusterView, runsEtcd } from '../../cluster/view.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { sleep } from '../../core/wait.ts';
import { MANIFESTS_DIR } from '../../node/paths.ts';
import { sharedPathsOf } from '../../pki/shared.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../../spec/types.ts';
import { SERIAL_LANE, type Step } from '../step.ts';
import type { Toolbox } from '../toolbox.ts';
import { awaitStopped, handOverLeadership, killProgram } from './apply-change.ts';
import { withoutBalancerTraffic } from './balancer-rotation.ts';
import { explainEarlyStop, isShuttingDown } from './external-balancer.ts';
import { awaitHealthyEtcd, removeEtcdMember } from './healthy-member.ts';
import { explainDrain } from './moving-pods.ts';
import { wipeMachine } from './wipe-machine.ts';

/** Controllers notice a removed node within a second or two. */
const CLOSING_MS = 1_000;
/** Load balancers drop an API server that fails this many checks, a second apart. */
const SERVING_CHECKS = 4;

/**
 * Drains the node, removes its etcd member through the gate, deletes the node and wipes the machine. For an unreachable
 * machine, only the steps that other machines can do run. `why` is shown in the plan.
 */
export function retireSteps(spec: ClusterSpec, observed: Observed, machine: MachineSpec, why: string): Step[] {
  const { name } = machine;
  const view = clusterView(spec, observed);
  const { facts, node, member, state } = view.machine(name);
  const step = (id: string, title: string, run: Step['run'], more: Partial<Step> = {}): Step => ({
    id: `${name}/${id}`,
    lane: SERIAL_LANE,
    machine: name,
    title,
    why,
    run,
    ...more,
  });
  const isPlane = machine.role === 'control-plane' && facts !== undefined;
  const leave = step(
    'leave-etcd',
    `remove its member ${member?.id ?? ''} from etcd`,
    (c, t) => leaveEtcd(c, t, machine),
    {
      disruption: { machine: name, kind: 'remove' },
    },
  );
  // If etcd is unreachable, the quorum gate refuses the removal, so no other step may run before it.
  const isBlind = runsEtcd(spec, machine) && observed.etcd === undefined && view.life !== 'new';
  if (isBlind) return [leave];
  return [
    ...(node && isNode(machine) && !isDead(spec, observed, machine)
      ? [
          step('drain', 'drain its node', (c, t) => drain(c, t, name), {
            replacesPods: true,
            explain: (c, t) => explainDrain(c, t, name),
          }),
        ]
      : []),
    ...(isPlane
      ? [
          step('stop-api', 'stop its API server gracefully', (c, t) => stopApi(c, t, name), {
            explain: (c, t) => explainEarlyStop(c, t.fleet, name),
          }),
        ]
      : []),
    ...(member ? [leave] : []),
    ...(node
      ? [step('node', 'remove its node from Kubernetes', async (c, t) => deleteNode(await t.kube(c), name))]
      : []),
    ...(state !== 'absent'
      ? [step('wipe', 'wipe the cluster from the machine', (c, t) => wipe(c, t, spec, machine))]
      : []),
  ];
}

/** True if its pods cannot terminate gracefully. A machine that quorate cannot reach may still reach the API. */
function isDead(spec: ClusterSpec, observed: Observed, machine: MachineSpec): boolean {
  const { state, node, facts, member } = clusterView(spec, observed).machine(machine.name);
  if (state === 'absent' || state === 'stopped') return true;
  if (node?.ready) return false;
  return facts === undefined || (runsEtcd(spec, machine) && member?.status === undefined);
}

/** Throws PKI_LAST_COPY. */
async function wipe(ctx: Context, tools: Toolbox, spec: ClusterSpec, machine: MachineSpec): Promise<void> {
  refuseLosingLastCaCopy(spec, await tools.observe(ctx, []), machine);
  await wipeMachine(ctx, tools.fleet, machine);
}

/**
 * Throws PKI_LAST_COPY when no other machine that answers holds the cluster's keys. Without them, encrypted Secrets
 * are lost.
 */
export function refuseLosingLastCaCopy(spec: ClusterSpec, observed: Observed, machine: MachineSpec): void {
  const exists = observed.machines[machine.name]?.state !== 'absent';
  if (!exists || clusterView(spec, observed).life === 'new') return;
  const others = spec.machines.filter(({ name }) => name !== machine.name);
  const missing = sharedPathsOf(spec, machine).filter(
    (path) => !others.some(({ name }) => observed.machines[name]?.facts?.files[path] !== undefined),
  );
  if (missing.length === 0) return;
  throw new QuorateError('PKI_LAST_COPY', `no other reachable machine has ${missing.join(', ')}`, {
    data: { machine: machine.name, paths: missing },
  });
}

async function drain(ctx: Context, tools: Toolbox, name: string): Promise<void> {
  const kube = await tools.kube(ctx);
  await cordonNode(kube, name, CORDON_MARK);
  // The owner has removed the machine from cluster.yaml, so pods without a controller are deleted too.
  await drainNode(ctx, kube, name, { deadlineMs: DRAIN_DEADLINE_MS, force: true });
}

/** Stops all of a control plane except etcd, so that clients move away before the member is gone. */
export async function stopApi(ctx: Context, tools: Toolbox, name: string): Promise<void> {
  const remote = tools.fleet.machine(name);
  // An API server without etcd would take two minutes to stop (measured).
  const serves = await isServing(ctx, tools, remote.address);
  await withoutBalancerTraffic(ctx, tools, name, async () => {
    const manifests = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];
    await remote.exec(ctx, ['rm', '-f', ...manifests.map((pod) => `${MANIFESTS_DIR}/${pod}.yaml`)]);
    await (serves ? awaitStopped(ctx, remote, 'kube-apiserver') : killProgram(ctx, remote, 'kube-apiserver'));
  });
  await sleep(CLOSING_MS, ctx);
}

/** One successful probe is enough: a busy API server may miss a probe. */
async function isServing(ctx: Context, tools: Toolbox, address: string): Promise<boolean> {
  for (let attempt = 1; attempt <= SERVING_CHECKS; attempt++) {
    if (attempt > 1) await sleep(CLOSING_MS, ctx);
    const probe = await tools.probe(ctx, address);
    if (probe.ready || isShuttingDown(probe)) return true;
  }
  return false;
}

/** Call it after the quorum gate. Throws ETCD_UNAVAILABLE, ETCD_QUORUM_AT_RISK. */
export async function leaveEtcd(ctx: Context, tools: Toolbox, machine: MachineSpec): Promise<void> {
  await handOverLeadership(ctx, tools.fleet.machine(machine.name));
  const { members, own, via } = await awaitHealthyEtcd(ctx, tools, machine);
  if (own !== undefined) await removeEtcdMember(ctx, tools, members, { member: own, via });
}
