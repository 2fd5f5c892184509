import { cidrContains, formatCidr, parseIPv4 } from '../network/cidr.ts';
import { PORTS_IN_USE } from '../network/ports.ts';
import { type PreviousEndpointEntry, resolvePreviousEndpoint, takenPortOf } from '../network/previous-endpoints.ts';
import { invalid, type SpecFinding } from '../problem.ts';
import { balancerTypeOf, type PreviousEndpoint } from '../types.ts';
import { isHostName } from './names.ts';
import { containingNetwork } from './networks.ts';
import type { SpecView } from './view.ts';

const FIELD = ['spec', 'previousEndpoints'];

/** By index; undefined for an entry of the wrong shape. */
export function previousEndpointsOf({ spec, machines }: SpecView): readonly (PreviousEndpoint | undefined)[] {
  const defaults = {
    type: balancerTypeOf(spec.loadBalancer?.type ?? 'haproxy'),
    machineAddresses: machines.map(({ address }) => address),
    takenPort: takenPortOf(spec),
  };
  return (spec.previousEndpoints ?? []).map((entry) =>
    typeof entry === 'string' || (entry?.endpoint && entry.type)
      ? resolvePreviousEndpoint(entry as PreviousEndpointEntry, defaults)
      : undefined,
  );
}

export function* checkPreviousEndpoints(view: SpecView): Iterable<SpecFinding> {
  const entries = previousEndpointsOf(view);
  if (entries.length > 0 && view.spec.controlPlaneEndpoint === undefined) {
    const message = 'spec.previousEndpoints needs spec.controlPlaneEndpoint';
    yield invalid(FIELD, message, 'remove it, or write the new endpoint as controlPlaneEndpoint', { at: 'key' });
  }
  for (const [index, entry] of entries.entries()) {
    if (entry === undefined) continue;
    const isRepeated = entries.findIndex((other) => other?.authority === entry.authority) < index;
    const problem = isRepeated ? ['is listed twice', 'remove one entry'] : problemOf(view, entry);
    if (problem === undefined) continue;
    const [what, fix = ''] = problem;
    yield invalid([...FIELD, index], `${entry.authority} in spec.previousEndpoints ${what}`, fix);
  }
}

type EndpointProblem = readonly [what: string, fix: string];

function problemOf(view: SpecView, entry: PreviousEndpoint): EndpointProblem | undefined {
  const { host, port, type } = entry;
  const example = 'write the old controlPlaneEndpoint, for example: 10.87.0.9:6443';
  if (parseIPv4(host) === undefined && !isHostName(host))
    return ['has neither an IPv4 address nor a DNS name in lower case', example];
  if (port < 1 || port > 65535) return ['has a port that is not within 1-65535', example];
  if (port === view.endpoint?.port && [view.endpoint.host, view.vip].includes(host))
    return ['is the current endpoint', 'remove it, or write the new endpoint as controlPlaneEndpoint'];
  const reason = type === 'external' ? undefined : whyUnservable(view, entry);
  if (reason === undefined) return undefined;
  return [
    `cannot be served by quorate's load balancer: ${reason}`,
    `if something else serves it, write: { endpoint: "${entry.authority}", type: external }`,
  ];
}

function whyUnservable(view: SpecView, { host, port }: PreviousEndpoint): string | undefined {
  if (PORTS_IN_USE.has(port) || port === takenPortOf(view.spec)) return `another component uses port ${port}`;
  const address = parseIPv4(host);
  if (address === undefined) return undefined;
  const machine = view.machines.find((candidate) => candidate.address === host);
  if (machine !== undefined) return `${host} is the address of ${machine.title}`;
  if (host === view.gateway) return `${host} is this host's address`;
  if (view.machineNetwork !== undefined && !cidrContains(view.machineNetwork, address))
    return `local machines cannot leave their network, and ${host} is outside ${formatCidr(view.machineNetwork)}`;
  // The subnets of an adopted cluster may be unknown.
  const inside = view.spec.adopted === undefined ? containingNetwork(view, host) : undefined;
  return inside && `${host} is inside the ${inside}`;
}
