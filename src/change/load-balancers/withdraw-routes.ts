// Takes a node out of the routers' paths. MetalLB ignores a cordon, and announces a terminating pod until it has gone.
import { type Offer, readOffers } from '../../cluster/addons/metallb/offers.ts';
import { hasSession, readSessions } from '../../cluster/addons/metallb/sessions.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { patchNode } from '../../cluster/nodes/nodes.ts';
import { named, readNodes } from '../../cluster/observe/read-kube.ts';
import type { Context } from '../../core/context.ts';
import { amended, hasCode } from '../../core/errors.ts';
import { isUnread } from '../../core/reading.ts';
import { Semaphore } from '../../core/semaphore.ts';
import { abbreviateNames } from '../../core/text.ts';
import { sleep, waitFor } from '../../core/time/wait.ts';
import { RECONNECT_MS } from '../../node/addons/metallb/bgp.ts';
import {
  EXCLUDE_FROM_LOAD_BALANCERS,
  EXCLUDED_FOR_DRAIN,
  EXCLUDED_FOR_REBOOT,
} from '../../node/kubelet/node-labels.ts';
import type { Toolbox } from '../plan/toolbox.ts';

/** A speaker withdraws nothing while it dials a dead peer, which takes 10 s each time. */
const WITHDRAWAL_MS = 45_000;
/** For routers to pass the withdrawal on. */
const CONVERGENCE_MS = 2_000;

/** Nodes that drain together must not count on each other. */
const turn = new Semaphore(1);

interface Withdrawal {
  readonly node: string;
  readonly isReboot: boolean;
  /** false: does not wait for the sessions of other nodes. */
  readonly expectsHealth: boolean;
}

/** Returns the Services that only this node announces. It keeps its routes for them. Throws WAIT_TIMED_OUT. */
export async function withdrawRoutes(ctx: Context, tools: Toolbox, withdrawal: Withdrawal): Promise<readonly string[]> {
  if (tools.fleet.spec.services?.bgp === undefined) return [];
  const { node, isReboot, expectsHealth } = withdrawal;
  return turn.use(ctx, async () => {
    const [found] = await readNodes(await tools.kube(ctx), named(node));
    if (!found?.ready || EXCLUDE_FROM_LOAD_BALANCERS in found.labels) return [];
    const dependents = await (expectsHealth ? awaitOtherSessions : dependentsOf)(ctx, tools, node);
    if (dependents.length > 0) return dependents.map(({ service }) => service);
    const labels = { [EXCLUDE_FROM_LOAD_BALANCERS]: isReboot ? EXCLUDED_FOR_REBOOT : EXCLUDED_FOR_DRAIN };
    await patchNode(await tools.kube(ctx), node, { labels });
    await awaitWithdrawal(ctx, tools, node);
    return [];
  });
}

/** Removes the label of a drain, and no other. */
export async function restoreRoutes(kube: KubeClient, node: string): Promise<void> {
  const [found] = await readNodes(kube, named(node));
  if (found?.labels[EXCLUDE_FROM_LOAD_BALANCERS] !== EXCLUDED_FOR_DRAIN) return;
  await patchNode(kube, node, { labels: { [EXCLUDE_FROM_LOAD_BALANCERS]: null } });
}

/** A Service that no other node carries. */
interface Dependent {
  readonly service: string;
  /** Of other nodes, whose sessions are not up. */
  readonly stalled: readonly Offer[];
}

async function dependentsOf(ctx: Context, { fleet, kube }: Toolbox, node: string): Promise<readonly Dependent[]> {
  const offers = await readOffers(await kube(ctx), fleet.spec);
  const others = (await readNodes(await kube(ctx)))
    .filter(({ name, ready, labels }) => name !== node && ready && !(EXCLUDE_FROM_LOAD_BALANCERS in labels))
    .map(({ name }) => name);
  const own = await readSessions(ctx, fleet, node);
  const carried = offers.filter((one) => one.node === node && (isUnread(own) || hasSession(own, one.peers)));
  const open = new Set(carried.map(({ service }) => service));
  for (const other of others) {
    const useful = offers.filter((one) => one.node === other && open.has(one.service));
    if (useful.length === 0) continue;
    const sessions = await readSessions(ctx, fleet, other);
    for (const { service, peers } of useful) if (hasSession(sessions, peers)) open.delete(service);
  }
  return [...open].map((service) => ({
    service,
    stalled: offers.filter((one) => one.service === service && others.includes(one.node)),
  }));
}

/** The node that has just rebooted may still be reconnecting. */
async function awaitOtherSessions(ctx: Context, tools: Toolbox, node: string): Promise<readonly Dependent[]> {
  let dependents: readonly Dependent[] = [];
  const condition = `other nodes have BGP sessions for the addresses of ${node}`;
  try {
    await waitFor(ctx, { condition, deadlineMs: RECONNECT_MS, intervalMs: 2_000 }, async () => {
      dependents = await dependentsOf(ctx, tools, node);
      const pairs = dependents.flatMap(({ stalled }) =>
        stalled.map((one) => `${one.node} to ${one.peers.join(' or ')}`),
      );
      return pairs.length === 0 || `found no session from ${abbreviateNames([...new Set(pairs)])}`;
    });
  } catch (error) {
    if (ctx.signal.aborted || !hasCode(error, 'WAIT_TIMED_OUT')) throw error;
    const label = `quorate kubectl label node ${node} ${EXCLUDE_FROM_LOAD_BALANCERS}=`;
    const hint = `find the cause: quorate diagnose; or accept an outage until you remove this label: ${label}`;
    throw amended(error, { hint });
  }
  return dependents;
}

/** A broken speaker must not block the reboot that would repair it. */
async function awaitWithdrawal(ctx: Context, { fleet, kube }: Toolbox, node: string): Promise<void> {
  const condition = `${node} has withdrawn its BGP routes`;
  try {
    await waitFor(ctx, { condition, deadlineMs: WITHDRAWAL_MS, intervalMs: 500 }, async () => {
      const left = (await readOffers(await kube(ctx), fleet.spec)).filter((one) => one.node === node);
      return left.length === 0 || `it still announces ${abbreviateNames(left.map(({ service }) => service))}`;
    });
  } catch (error) {
    if (ctx.signal.aborted || !hasCode(error, 'WAIT_TIMED_OUT')) throw error;
    ctx.emit('warning', { text: `the speaker on ${node} has not withdrawn its BGP routes, so requests may fail` });
  }
  await sleep(CONVERGENCE_MS, ctx);
}
