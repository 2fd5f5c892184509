// Tests Services and DNS from every node as a workload would: one command per node, without creating a pod.
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf } from '../../core/errors.ts';
import { recordsOf } from '../../core/processes/script.ts';
import { firstLine } from '../../core/text.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { renderScript, runScript } from '../../node/scripts/script.ts';
import type { KubeClient } from '../kube/client.ts';
import type { Observation } from '../observed.ts';
import { UNENTERED } from './dial.ts';
import { PROBE_CONCURRENCY, readyNodes } from './network.ts';
import { type PolicyCoverage, readPolicyCoverage } from './policy-coverage.ts';
import useServices from './use-services.pl';
import useServicesScript from './use-services.sh';

export const SERVICES_SCRIPT: string = renderScript(useServicesScript, { USE_SERVICES: useServices });

/** From one network namespace. `service` and `dns` are `ok`, or what happened instead (use-services.pl). */
export interface ServiceAttempt {
  readonly origin: 'machine' | 'pod';
  readonly service: string;
  readonly dns: string;
  /** The DNS servers that the node's kubelet gives to pods. */
  readonly servers: readonly string[];
}

export interface NodeAccess {
  readonly node: string;
  readonly attempts: readonly ServiceAttempt[];
  /** Why there is no attempt. */
  readonly error?: string;
}

export interface ServiceAccess {
  readonly nodes: readonly NodeAccess[];
  /** Read only when an attempt has failed. */
  readonly policies?: PolicyCoverage;
}

export const isAttemptSuccessful = ({ service, dns }: ServiceAttempt): boolean => service === 'ok' && dns === 'ok';

/** On nodes that are Ready and reachable. Throws API_UNREACHABLE, KUBE_FAILED, ABORTED. */
export async function probeServicesFromNodes(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  connect: () => Promise<KubeClient>,
): Promise<ServiceAccess> {
  const { spec } = fleet;
  const nodes = await mapLimit(readyNodes(spec, observed), PROBE_CONCURRENCY, ({ name }) => useOn(ctx, fleet, name));
  if (nodes.every(({ attempts }) => attempts.every(isAttemptSuccessful))) return { nodes };
  return { nodes, policies: await readPolicyCoverage(await connect(), spec) };
}

async function useOn(ctx: Context, fleet: Fleet, node: string): Promise<NodeAccess> {
  const { cni, apiServiceIP, dnsDomain } = fleet.spec.networking;
  // Where policies are enforced, they would drop probes sent from a user's pod and attribute the drops to that pod.
  const first = cni === 'flannel' ? 'pod' : 'machine';
  const args = [first, `${apiServiceIP} 443`, `kubernetes.default.svc.${dnsDomain}`, '53'];
  try {
    const options = { timeoutMs: 20_000, allowFailure: true };
    const { stdout, stderr } = await runScript(ctx, fleet.machine(node), SERVICES_SCRIPT, args, options);
    const attempts = parseAttempts(stdout, apiServiceIP).map(withoutLoopback);
    return attempts.length > 0 ? { node, attempts } : { node, attempts, error: firstLine(stderr) || 'no output' };
  } catch (error) {
    if (hasCode(error, 'ABORTED')) throw error;
    return { node, attempts: [], error: firstLine(messageOf(error)) };
  }
}

/** `address`: what the name has to resolve to. None if a pod could not try: the machine's result must not stand in. */
export function parseAttempts(output: string, address: string): readonly ServiceAttempt[] {
  const of = recordsOf(output);
  if (of(UNENTERED).length > 0) return [];
  return of('used').flatMap(([origin, servers = '', service, resolved = 'none']): ServiceAttempt[] => {
    if (service === undefined) return [];
    const dns = resolved.split(',').includes(address) ? 'ok' : /^\d/.test(resolved) ? 'another address' : resolved;
    return [
      { origin: origin === 'pod' ? 'pod' : 'machine', service, dns, servers: servers.split(',').filter(Boolean) },
    ];
  });
}

/** Fails a DNS test that used only loopback servers: such an address works only inside the CoreDNS pod. */
export function withoutLoopback(attempt: ServiceAttempt): ServiceAttempt {
  const isLoopback = attempt.dns === 'ok' && attempt.servers.every((address) => address.startsWith('127.'));
  return isLoopback ? { ...attempt, dns: 'a loopback address' } : attempt;
}
