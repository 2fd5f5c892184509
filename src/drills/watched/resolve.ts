// Finds the addresses of watched Services, and checks that everything responds before a fault.
import type { V1Service } from '../../cluster/kube/api-types.ts';
import { httpStatus, type KubeClient } from '../../cluster/kube/client.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { type ClusterSpec, isNode } from '../../spec/types.ts';
import { workloadHosts } from '../probes/workload-series.ts';
import type { Watch, WatchedService, WatchedUrl } from './parse.ts';
import { openChecks } from './probes.ts';

export type ResolvedWatch = WatchedUrl | (WatchedService & { readonly address: string; readonly portNumber: number });

/** Throws USAGE for a Service that does not exist or cannot be probed, KUBE_FAILED, API_UNREACHABLE. */
export async function resolveWatches(kube: KubeClient, watches: readonly Watch[]): Promise<ResolvedWatch[]> {
  const resolved: ResolvedWatch[] = [];
  for (const watch of watches)
    resolved.push('url' in watch ? watch : { ...watch, ...addressOf(watch, await readService(kube, watch)) });
  return resolved;
}

async function readService(kube: KubeClient, { namespace, service }: WatchedService): Promise<V1Service> {
  try {
    return await kube.get('Service', { namespace, name: service });
  } catch (error) {
    if (httpStatus(error) !== 404) throw error;
    throw new QuorateError('USAGE', `--watch: the cluster has no Service ${namespace}/${service}`, {
      hint: 'run: quorate kubectl get services --all-namespaces',
    });
  }
}

function addressOf({ namespace, service, port }: WatchedService, { spec }: V1Service) {
  const refuse = (why: string, hint: string) =>
    new QuorateError('USAGE', `--watch: Service ${namespace}/${service} ${why}`, { hint });
  const otherwise = 'watch another Service that selects its pods, or a URL';
  if (!spec?.clusterIP || spec.clusterIP === 'None') throw refuse('has no cluster IP', otherwise);
  const ports = (spec.ports ?? []).filter(({ protocol = 'TCP' }) => protocol === 'TCP');
  const [first] = ports;
  if (first === undefined) throw refuse('has no TCP port', otherwise);
  const chosen = port === undefined ? first : ports.find((one) => one.name === port || String(one.port) === port);
  if (chosen !== undefined) return { address: spec.clusterIP, portNumber: chosen.port };
  const known = ports.map((one) => one.port).join(', ');
  throw refuse(
    `has no TCP port ${port}, only ${known}`,
    `write: --watch service/${namespace}/${service}:${first.port}`,
  );
}

/** The node that connects to Services: one that no fault hits, and a worker if possible. */
export function probingNode(spec: ClusterSpec, targets: readonly string[] = []): string {
  const names = [...workloadHosts(spec), ...spec.machines.filter(isNode)].map(({ name }) => name);
  return names.find((name) => !targets.includes(name)) ?? names[0] ?? '';
}

/** An application that is already down would show an outage that no fault has caused. Throws DRILL_NOT_STEADY. */
export async function awaitResponses(
  ctx: Context,
  fleet: Fleet,
  watches: readonly ResolvedWatch[],
  deadlineMs: number,
): Promise<void> {
  if (watches.length === 0) return;
  const { checks, close } = openChecks(ctx, fleet, { watches, node: probingNode(fleet.spec) });
  const wait = { condition: 'the watched applications respond', deadlineMs, intervalMs: 500, successes: 3 };
  try {
    await waitFor(ctx, wait, async () => {
      const errors = await Promise.all(checks.map(({ check }) => check()));
      return errors.flatMap((error, at) => (error ? `${checks[at]?.name}: ${error}` : [])).join('; ') || true;
    });
  } catch (cause) {
    if (!hasCode(cause, 'WAIT_TIMED_OUT')) throw cause;
    const reason = (cause as QuorateError).data.lastError;
    throw new QuorateError('DRILL_NOT_STEADY', `a watched application does not respond before the drill: ${reason}`, {
      hint: 'check its pods and its address, or run the drill without that --watch',
      cause,
    });
  } finally {
    close();
  }
}
