// loadBalancer.type none: clients connect to the control planes themselves, under one DNS name.
import { hostPort } from '../../core/network/host-port.ts';
import { parseIPv4 } from '../network/cidr.ts';
import { API_SERVER_PORT } from '../network/ports.ts';
import { invalid, type SpecFinding } from '../problem.ts';
import { ENDPOINT_FIELD, type SpecView } from './view.ts';

const field = (name: string): string[] => ['spec', 'loadBalancer', name];

export const hasNoBalancer = ({ spec }: SpecView): boolean => spec.loadBalancer?.type === 'none';

export function* checkNoBalancer({ spec, endpoint, machines }: SpecView): Iterable<SpecFinding> {
  if (spec.adopted !== undefined) {
    const message = 'type none needs a load balancer on each node, which quorate does not add to an adopted cluster';
    yield invalid(field('type'), message, 'write: type: external');
    return;
  }
  if (machines.some(({ driver }) => driver === 'local')) {
    const message = 'type none is for machines over SSH: local machines get their network from the virtual IP';
    yield invalid(field('type'), message, 'write: type: haproxy');
  } else if (endpoint !== undefined && parseIPv4(endpoint.host) !== undefined) {
    const message = `with type none, spec.controlPlaneEndpoint must be a DNS name for all control planes, not ${endpoint.host}`;
    yield invalid(ENDPOINT_FIELD, message, 'write, for example: controlPlaneEndpoint: api.example.com:6443');
  } else if (endpoint !== undefined && endpoint.port !== API_SERVER_PORT) {
    const message = `with type none, nothing listens on port ${endpoint.port}: API servers use ${API_SERVER_PORT}`;
    yield invalid(ENDPOINT_FIELD, message, `write: controlPlaneEndpoint: ${hostPort(endpoint.host, API_SERVER_PORT)}`);
  }
  if (spec.loadBalancer?.nodeLocal === false) {
    const message = 'type none needs loadBalancer.nodeLocal: DNS would send nodes to dead API servers';
    yield invalid(field('nodeLocal'), message, 'write: nodeLocal: true');
  }
  for (const name of ['virtualIP', 'preferLocal', 'detectionSeconds'] as const) {
    if (spec.loadBalancer?.[name])
      yield invalid(field(name), `loadBalancer.${name} has no effect with type none`, 'remove it', { at: 'key' });
  }
}
