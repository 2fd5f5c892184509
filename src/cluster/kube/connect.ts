import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { hostPort } from '../../core/network/host-port.ts';
import { sharedValue } from '../../core/sharing.ts';
import { scaledTimeout, type Timeout } from '../../core/time/time-factor.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { apiServerPortOf } from '../../spec/owners.ts';
import { apiRouteTo } from './api-route.ts';
import { createKubeClient, type KubeClient } from './client.ts';
import type { Address } from './connects.ts';
import { targetOf } from './credentials.ts';
import { caOf, readOperatorKubeconfig } from './operator-kubeconfig.ts';
import { type ApiProbe, probeApiServer } from './probe.ts';

export { readOperatorKubeconfig };

/** Each attempt costs every starting API server a TLS handshake and all of its readiness checks. */
const POLL_MS = 500;

/**
 * Connects to the first ready address: the endpoint, then each control plane, in case the load balancer is broken.
 * Throws API_UNREACHABLE with the reason for each address.
 */
export function connectKube(ctx: Context, fleet: Fleet): Promise<KubeClient> {
  const connect = async (own: Context) => connectWith(own, fleet, await readOperatorKubeconfig(own, fleet));
  return sharedValue(ctx, `client ${fleet.spec.name}`, connect, (client) => client.isBroken());
}

/** An API server that is down takes half a minute to time out. */
const BRIEF_MS = 8_000;

/** Like connectKube, for an API that may be down or about to be replaced. The client is not shared. */
export async function connectBriefly(ctx: Context, fleet: Fleet): Promise<KubeClient> {
  using timeout = scaledTimeout(BRIEF_MS);
  const own = { ...ctx, signal: AbortSignal.any([ctx.signal, timeout.signal]) };
  return await connectWith(own, fleet, await readOperatorKubeconfig(own, fleet));
}

/**
 * Like connectKube, but waits until an API server is ready. With `starting`, accepting requests is enough: the admin
 * credentials need none of the default roles that an API server creates first. Throws WAIT_TIMED_OUT.
 */
export async function awaitKube(
  ctx: Context,
  fleet: Fleet,
  deadlineMs: Timeout,
  state: 'ready' | 'starting' = 'ready',
): Promise<KubeClient> {
  const kubeconfig = await readOperatorKubeconfig(ctx, fleet);
  const condition = state === 'ready' ? 'an API server is ready' : 'an API server accepts requests';
  let client: KubeClient | undefined;
  await waitFor(ctx, { condition, deadlineMs, intervalMs: POLL_MS }, async () => {
    client = await connectWith(ctx, fleet, kubeconfig, state);
    return true;
  });
  return client ?? connectWith(ctx, fleet, kubeconfig, state);
}

/** A client of one address of the API, whether it is ready or not. */
export async function connectTo(ctx: Context, fleet: Fleet, kubeconfig: string, address: Address): Promise<KubeClient> {
  const way = await apiRouteTo(ctx, fleet, address, caOf(kubeconfig));
  const server = `https://${hostPort(address.host, address.port)}`;
  return createKubeClient(ctx, { ...targetOf(kubeconfig), server }, way);
}

async function connectWith(
  ctx: Context,
  fleet: Fleet,
  kubeconfig: string,
  state: 'ready' | 'starting' = 'ready',
): Promise<KubeClient> {
  return connectTo(ctx, fleet, kubeconfig, await findApi(ctx, fleet, kubeconfig, state));
}

/** The endpoint if it serves, else a control plane that does. Throws API_UNREACHABLE. */
export async function findApi(
  ctx: Context,
  fleet: Fleet,
  kubeconfig: string,
  state: 'ready' | 'starting' = 'ready',
): Promise<Address> {
  const { endpoint } = fleet.spec;
  const targets = [
    ...(endpoint.isRoundRobin ? [] : [{ host: endpoint.host, port: endpoint.port }]),
    ...fleet.controlPlanes.map(({ address }) => ({ host: address, port: apiServerPortOf(fleet.spec) })),
  ];
  const ca = caOf(kubeconfig);
  const probes = targets.map((target) => probeApiServer(ctx, fleet, target, ca));
  const index = await (state === 'ready' && !endpoint.isRoundRobin ? firstReady(probes) : soonest(probes, state));
  const target = targets[index];
  if (target) return target;
  const answers = await Promise.all(probes);
  const reasons = targets.map(({ host }, i) => `  ${host}: ${answers[i]?.detail ?? 'no answer'}`);
  throw new QuorateError('API_UNREACHABLE', `no API server is ready\n${reasons.join('\n')}`, {
    data: { timedOut: answers.some(({ timedOut }) => timedOut) },
  });
}

/** Index of the first ready probe in list order, or -1. Later probes are not awaited. */
async function firstReady(probes: readonly Promise<ApiProbe>[]): Promise<number> {
  for (const [index, probe] of probes.entries()) if ((await probe).ready) return index;
  return -1;
}

/** Index of the fastest probe whose server has reached the state, or -1. */
export async function soonest(probes: readonly Promise<ApiProbe>[], state: 'ready' | 'starting'): Promise<number> {
  const started = probes.map(async (probe, index) => {
    const { ready, starting, detail } = await probe;
    if (ready || (starting && state === 'starting')) return index;
    throw new Error(detail);
  });
  return Promise.any(started).catch(() => -1);
}
