// Proxies for programs on machines, as environment variables. containerd pulls images through them, apt fetches
// packages, and backups go to their bucket. Kubelets need none: they only talk to containerd, the API and pods.
import { shellQuote } from '../../core/text.ts';
import { cidrContains, parseCidr, parseIPv4 } from '../../spec/network/cidr.ts';
import { podSubnets, serviceSubnets } from '../../spec/network/dual-stack.ts';
import type { ClusterSpec } from '../../spec/types.ts';

/** Undefined without proxies. */
export function proxyVariables(spec: ClusterSpec): Readonly<Record<string, string>> | undefined {
  if (spec.proxy === undefined) return undefined;
  const { http, https } = spec.proxy;
  return {
    ...(http === undefined ? {} : { HTTP_PROXY: http }),
    ...(https === undefined ? {} : { HTTPS_PROXY: https }),
    NO_PROXY: directHosts(spec).join(','),
  };
}

/** What systemd and shells read as assignments. */
export function envAssignments(variables: Readonly<Record<string, string>>): string {
  return Object.entries(variables)
    .map(([name, value]) => `${name}=${shellQuote(value)}\n`)
    .join('');
}

/**
 * NO_PROXY: the cluster itself, then the list in cluster.yaml. Machines are listed by network, so that adding a machine
 * rarely changes the list: a change restarts containerd everywhere.
 */
function directHosts({ networking, endpoint, machines, proxy }: ClusterSpec): readonly string[] {
  const networks = [...new Set(machines.map(({ address }) => address.replace(/\d+$/, '0/24')))].sort();
  const address = parseIPv4(endpoint.host);
  const isCovered = networks.some((text) => {
    const network = parseCidr(text);
    return address !== undefined && network !== undefined && cidrContains(network, address);
  });
  return [
    ...['localhost', '127.0.0.0/8', podSubnets(networking), serviceSubnets(networking), ...networks],
    ...(isCovered ? [] : [endpoint.host]),
    ...['.svc', `.${networking.dnsDomain}`, ...(proxy?.noProxy ?? [])],
  ];
}
