// Stops all of a control plane except etcd, so that clients move away before its member is gone.

import { COMPONENT_LEASES } from '../../cluster/kube/elections.ts';
import { isShuttingDown } from '../../cluster/kube/probe.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { sleep, waitFor } from '../../core/time/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { STOPPED_MANIFEST_PREFIX } from '../../node/paths.ts';
import { runScript } from '../../node/scripts/script.ts';
import { servesApi } from '../../spec/types.ts';
import { awaitStopped, killProgram } from '../machine/processes.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import moveManifests from './move-manifests.sh';
import { abandon, handOverRoles, type Outage } from './out-of-service.ts';

/** Controllers notice a removed node within a second or two. */
const CLOSING_MS = 1_000;
/** Load balancers drop an API server that fails this many checks, a second apart. */
const SERVING_CHECKS = 4;
/** Load balancers and kube-vip need seconds to notice a stopped API server. */
const ENDPOINT_DEADLINE_MS = 60_000;

const COMPONENTS = ['kube-apiserver', ...COMPONENT_LEASES];
export const STOPPED_MANIFESTS: readonly string[] = COMPONENTS.map((name) => `${STOPPED_MANIFEST_PREFIX}${name}.yaml`);

export function hasStoppedManifests(facts: MachineFacts | undefined): boolean {
  return STOPPED_MANIFESTS.some((path) => facts?.files[path] !== undefined);
}

async function move(ctx: Context, remote: Machine, where: 'aside' | 'back' | 'delete'): Promise<void> {
  await runScript(ctx, remote, moveManifests, [where]);
}

/** With `aside`, the manifests stay on the machine, and restartApi undoes this. */
export async function stopApi(
  ctx: Context,
  tools: Toolbox,
  name: string,
  manifests: 'aside' | 'delete',
): Promise<void> {
  const remote = tools.fleet.machine(name);
  // An API server without etcd would take two minutes to stop.
  const serves = await isServing(ctx, tools, remote.address);
  const machine = { name, role: 'control-plane' } as const;
  const outage: Outage = {
    machine,
    what: 'stop the API server',
    components: COMPONENTS,
    mode: serves ? 'normal' : 'repair',
  };
  try {
    await handOverRoles(ctx, tools, outage);
    await move(ctx, remote, manifests);
    await (serves ? awaitStopped(ctx, remote, 'kube-apiserver') : killProgram(ctx, remote, 'kube-apiserver'));
  } finally {
    await abandon(ctx, tools, outage);
  }
  await sleep(CLOSING_MS, ctx);
}

export function restartApi(ctx: Context, remote: Machine): Promise<void> {
  return move(ctx, remote, 'back');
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

/** A load balancer may know no other backend. Throws ENDPOINT_IN_USE after it has started the API server again. */
export async function requireEndpointWithout(ctx: Context, tools: Toolbox, name: string): Promise<void> {
  const { authority } = tools.fleet.spec.endpoint;
  const servers = tools.fleet.machines.filter(servesApi);
  const condition = `the endpoint ${authority} works without ${name}`;
  try {
    await waitFor(ctx, { condition, deadlineMs: ENDPOINT_DEADLINE_MS, intervalMs: 1_000 }, async () => {
      const { endpoint } = await tools.observe(ctx, ['kube'], servers);
      return endpoint?.ready === true || (endpoint?.detail ?? 'no response');
    });
  } catch (cause) {
    if (ctx.signal.aborted || !hasCode(cause, 'WAIT_TIMED_OUT')) throw cause;
    const outcome = await restartApi(ctx, tools.fleet.machine(name)).then(
      () => 'starts again',
      () => 'could not be started again',
    );
    const text = `the endpoint ${authority} does not work without ${name}, whose API server ${outcome}`;
    const hint = `add the other control planes to the load balancer, or keep ${name}: quorate up`;
    throw new QuorateError('ENDPOINT_IN_USE', text, { hint, cause });
  }
}
