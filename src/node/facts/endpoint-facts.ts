// What a machine has to do with the endpoint. cluster/machines/facts.sh and scripts/lib/endpoint.sh print it.

import { type Rows, recordsOf } from '../../core/processes/script.ts';

/** A program of an adopted cluster's owner that may serve the endpoint. */
export interface OwnersBalancer {
  readonly program: 'kube-vip' | 'keepalived' | 'haproxy' | 'nginx';
  readonly kind: 'pod' | 'unit';
  /** rejected: it runs, and cannot read its Lease. */
  readonly state: 'running' | 'rejected' | 'down';
  /** Its virtual IPs. kube-vip can have a DNS name instead. */
  readonly addresses: readonly string[];
  /** A proxy's hosts that have the API servers' port. */
  readonly servers: readonly string[];
  /** kube-vip announces a route, and several machines have the address. */
  readonly isRouted: boolean;
  /** keepalived balances by itself. */
  readonly hasBackends: boolean;
}

export interface EndpointFacts {
  readonly balancers?: readonly OwnersBalancer[];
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
export function parseEndpointFacts(records: Rows): { readonly endpoint?: EndpointFacts } {
  if (records.length === 0) return {};
  const of = recordsOf(records);
  const served = Object.keys(Object.fromEntries(of('served')));
  const backends = of('backend');
  const balancers = records.filter(([first]) => first === 'balancer').map(parseBalancer);
  const resolved = of('resolved').map(([name, addresses = '']) => [name, addresses.split(' ')]);
  return {
    endpoint: {
      servers: Object.fromEntries(of('server')),
      served,
      ...(balancers.length === 0 ? {} : { balancers }),
      ...(resolved.length === 0 ? {} : { resolved: Object.fromEntries(resolved) }),
      pending: Object.fromEntries(of('pending')),
      ...(backends.length === 0
        ? {}
        : { nodeBackends: Object.fromEntries(backends), nodeServers: Object.fromEntries(of('listed')) }),
    },
  };
}

function parseBalancer([, program, kind, state, text = '']: readonly string[]): OwnersBalancer {
  const words = text.split(' ').filter(Boolean);
  const settings: Partial<Record<string, string>> = Object.fromEntries(words.map((word) => word.split('=')));
  // The values that Go's ParseBool takes for true.
  const isOn = (name: string) => /^(1|t|true),?$/i.test(settings[name] ?? '');
  const ofKubeVip = isOn('cp_enable') ? (settings.address || settings.vip_address || '').toLowerCase().split(',') : [];
  return {
    ...({ program, kind, state } as Pick<OwnersBalancer, 'program' | 'kind' | 'state'>),
    addresses: program === 'keepalived' ? words.filter((word) => word !== 'real_server') : ofKubeVip.filter(Boolean),
    servers: words.flatMap((word) => /^([^=]+):\d+$/.exec(word)?.[1] ?? []),
    isRouted: program === 'kube-vip' && !isOn('vip_arp'),
    hasBackends: words.includes('real_server'),
  };
}

/** The addresses that this machine shares with others. None of them is its own, even while it holds one. */
export function floatingAddresses(facts: { readonly endpoint?: EndpointFacts } | undefined): readonly string[] {
  const { balancers = [], resolved = {} } = facts?.endpoint ?? {};
  return balancers.flatMap(({ addresses }) => addresses.flatMap((address) => resolved[address] ?? address));
}
