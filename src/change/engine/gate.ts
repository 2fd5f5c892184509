// The quorum gate: every step that takes a control plane down for a moment has to pass it, one at a time.

import { admissionWorkaround, podRefusal } from '../../cluster/admission/admission.ts';
import { afterAction, mayDisrupt, type QuorumDecision } from '../../cluster/etcd/quorum.ts';
import { refuseSplit } from '../../cluster/etcd/split.ts';
import { describeRisk } from '../../cluster/failover/describe.ts';
import { probeFailoverPaths } from '../../cluster/failover/probe.ts';
import { connectKube } from '../../cluster/kube/connect.ts';
import { CORDON_MARK } from '../../cluster/nodes/cordon.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView, type MemberView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { isPresent } from '../../core/reading.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { sleep } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { type ClusterSpec, controlPlanes, etcdMachines, servesApi } from '../../spec/types.ts';
import type { Step } from '../plan/step.ts';
import type { Disruption, Toolbox } from '../plan/toolbox.ts';
import { addedOutage, failoverRefusal } from './gate-failover.ts';

/** An election takes a second or two; etcdctl gives up after five. */
const ETCD_ATTEMPTS = 5;
const ETCD_PAUSE_MS = 2_000;

/**
 * Checks etcd's current state before a machine is disrupted. `what` names the action in errors. Throws
 * ETCD_UNAVAILABLE, ETCD_QUORUM_AT_RISK, API_SERVERS_AT_RISK.
 */
export async function checkQuorumGate(
  ctx: Context,
  tools: Pick<Toolbox, 'fleet' | 'observe'>,
  what: string,
  disruption: Disruption,
): Promise<void> {
  const { spec } = tools.fleet;
  const observed = await observeSettled(ctx, tools, disruption);
  refuseSplit(observed);
  const { leader, votes, members } = clusterView(spec, observed);
  if (leader === undefined) {
    throw new QuorateError('ETCD_UNAVAILABLE', `${what} on ${disruption.machine}: ${unreachableReason(observed)}`, {
      hint: 'start the etcd members (quorate status lists them), then run the same command again',
    });
  }
  // The user has agreed to the plan, and a single voter cannot be changed without an outage.
  const decision = mayDisrupt(votes, { ...disruption, outageAccepted: true });
  if (!decision.allowed) throw refusal(what, disruption, decision, members);
  refuseLastApiServer(spec, observed, what, disruption);
  const refused = failoverRefusal(spec, observed, what, disruption);
  if (refused !== undefined) throw refused;
  ctx.emit('note', { text: `${disruption.machine}: ${decision.reason}` });
}

/** Waits for an election, and for load balancers to notice the machine that has just come back. */
async function observeSettled(
  ctx: Context,
  tools: Pick<Toolbox, 'fleet' | 'observe'>,
  disruption: Disruption,
): Promise<Observation> {
  // Workers have no part in the quorum, and there may be hundreds.
  const servers = tools.fleet.machines.filter(servesApi);
  for (let attempt = 1; ; attempt++) {
    const observed = await tools.observe(ctx, ['etcd', 'kube', 'paths'], servers);
    const { leader, votes } = clusterView(tools.fleet.spec, observed);
    const mayPass =
      mayDisrupt(votes, disruption).allowed && failoverRefusal(tools.fleet.spec, observed, '', disruption);
    if ((leader !== undefined && !mayPass) || attempt >= scaled(ETCD_ATTEMPTS)) return observed;
    await sleep(ETCD_PAUSE_MS, ctx);
  }
}

function unreachableReason({ etcd }: Observation): string {
  return isPresent(etcd) ? 'etcd has no leader' : 'etcd does not answer';
}

function refusal(
  title: string,
  { machine }: Disruption,
  decision: QuorumDecision,
  members: readonly MemberView[],
): QuorateError {
  const conflicts = members.map(({ name, conflict }) => (conflict ? `\n  ${name}: ${conflict}` : '')).join('');
  return new QuorateError('ETCD_QUORUM_AT_RISK', `${title} on ${machine}: ${decision.reason}${conflicts}`, {
    data: { ...decision },
  });
}

/** Keeps one API server ready for clients. A cluster with a single control plane is exempt. */
function refuseLastApiServer(spec: ClusterSpec, observed: Observation, title: string, disruption: Disruption): void {
  const { machine, kind } = disruption;
  const ready = observed.apiServers.filter((server) => server.ready).map((server) => server.machine);
  if (kind !== 'restart' || ready.length !== 1 || ready[0] !== machine || controlPlanes(spec).length === 1) return;
  throw new QuorateError('API_SERVERS_AT_RISK', `${title} on ${machine}: no other API server is ready`);
}

/** Throws ETCD_QUORUM_AT_RISK for what the gate would refuse later. `steps`: those that run first. */
export function refuseQuorumRisk(spec: ClusterSpec, observed: Observation, steps: readonly Step[]): void {
  let { votes } = clusterView(spec, observed);
  for (const { title, disruption } of steps) {
    if (disruption === undefined) continue;
    const decision = mayDisrupt(votes, { ...disruption, outageAccepted: true });
    if (!decision.allowed) throw refusal(title, disruption, decision, clusterView(spec, observed).members);
    votes = afterAction(votes, disruption);
  }
}

/** Throws what the gate would throw for the first disruption. A later one may pass because of it. */
export async function refuseFailoverRisk(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  steps: readonly Step[],
): Promise<void> {
  const step = steps.find(({ disruption }) => disruption !== undefined);
  if (step?.disruption === undefined) return;
  // The gate probes again what cannot be probed here.
  const paths = (await probeFailoverPaths(ctx, fleet, observed)).filter(({ state }) => state !== 'unchecked');
  const refused = failoverRefusal(fleet.spec, { ...observed, inspection: { paths } }, step.title, step.disruption);
  if (refused !== undefined) throw refused;
}

/**
 * Throws ETCD_QUORUM_AT_RISK if a restart is impossible only because a user has cordoned a control plane: that counts
 * as planned down, and no step of the plan uncordons it.
 */
export function refuseCordoned(spec: ClusterSpec, observed: Observation, steps: readonly Step[]): void {
  // Nobody can uncordon while the API is down, so a cordon must not block its repair.
  if (!isPresent(observed.kube)) return;
  const voters = new Set(etcdMachines(spec).map(({ name }) => name));
  const cordoned = observed.kube.nodes.flatMap(({ name, schedulable, cordonedFor }) =>
    voters.has(name) && !schedulable && cordonedFor !== CORDON_MARK ? [name] : [],
  );
  if (cordoned.length === 0) return;
  const { votes } = clusterView(spec, observed);
  for (const { title, disruption } of steps) {
    if (disruption?.kind !== 'restart') continue;
    const ask = (plannedDown: readonly string[]) =>
      mayDisrupt({ ...votes, plannedDown }, { ...disruption, outageAccepted: true });
    const decision = ask(cordoned);
    if (decision.allowed || !ask([]).allowed) continue;
    const text = `${cordoned.join(', ')} cordoned, which counts as planned down: ${title} on ${disruption.machine} would have to wait`;
    throw new QuorateError('ETCD_QUORUM_AT_RISK', text, {
      hint: `uncordon first: quorate node uncordon ${cordoned.join(' ')}`,
      data: { ...decision },
    });
  }
}

/**
 * Throws PODS_REFUSED if the API would not admit the pods that steps delete. Otherwise a machine would be rolled back
 * after minutes, because its pods do not come back.
 */
export async function requirePodAdmission(
  ctx: Context,
  fleet: Fleet,
  { kube }: Observation,
  steps: readonly Step[],
): Promise<void> {
  if (!isPresent(kube) || !steps.some(({ replacesPods }) => replacesPods)) return;
  const refused = await podRefusal(await connectKube(ctx, fleet));
  if (refused === undefined) return;
  const { command, does } = admissionWorkaround(refused);
  throw new QuorateError(
    'PODS_REFUSED',
    `${refused.reason}\nno machine was changed: evicted pods could not be recreated`,
    {
      hint: `${command}\n${does}`,
      data: { ...refused },
    },
  );
}

/** Why writes could stop if these machines go down one after the other; undefined if they continue. */
export function quorumRiskOfStopping(
  spec: ClusterSpec,
  observed: Observation,
  machines: readonly string[],
): string | undefined {
  const voters = etcdMachines(spec).filter(({ name }) => machines.includes(name));
  const outage = addedOutage(spec, observed, { machines });
  const risk = outage && describeRisk({ machines, ...outage });
  if (voters.length === 0) return risk;
  const { leader, votes } = clusterView(spec, observed);
  if (leader === undefined) return `${unreachableReason(observed)}, so quorum may be lost`;
  const down: string[] = [...votes.plannedDown];
  for (const { name } of voters) {
    const decision = mayDisrupt({ ...votes, plannedDown: down }, { kind: 'restart', machine: name });
    if (!decision.allowed) return decision.reason;
    down.push(name);
  }
  return risk;
}
