// What a machine has to do with the endpoint. scripts/facts.sh and scripts/lib/endpoint.sh print it.

export interface EndpointFacts {
  /** The server's URL in each kubeconfig of /etc/kubernetes, by path. */
  readonly servers: Readonly<Record<string, string>>;
  /** The IPv4 addresses of the name in admin.conf or kubelet.conf, on this machine. */
  readonly resolved?: Readonly<Record<string, readonly string[]>>;
  /** Where quorate's load balancer is configured to listen, as vip:port. */
  readonly served: readonly string[];
  /** The content of each file in ENDPOINT_PENDING_DIR, by name. */
  readonly pending: Readonly<Record<string, string>>;
  /** Each API server's status in the node-local load balancer: UP, DOWN … Absent if none responds. */
  readonly nodeBackends?: Readonly<Record<string, string>>;
  /** Their IP addresses there. */
  readonly nodeServers?: Readonly<Record<string, string>>;
}

/** `records`: the fields of each `endpoint` record after that word. */
export function parseEndpointFacts(records: readonly (readonly string[])[]): { readonly endpoint?: EndpointFacts } {
  if (records.length === 0) return {};
  const of = (kind: string) =>
    records.flatMap(([first, key = '', value = '']) => (first === kind ? [[key, value]] : []));
  const served = Object.keys(Object.fromEntries(of('served')));
  const backends = of('backend');
  const resolved = of('resolved').map(([name, addresses = '']) => [name, addresses.split(' ')]);
  return {
    endpoint: {
      servers: Object.fromEntries(of('server')),
      served,
      ...(resolved.length === 0 ? {} : { resolved: Object.fromEntries(resolved) }),
      pending: Object.fromEntries(of('pending')),
      ...(backends.length === 0
        ? {}
        : { nodeBackends: Object.fromEntries(backends), nodeServers: Object.fromEntries(of('listed')) }),
    },
  };
}
