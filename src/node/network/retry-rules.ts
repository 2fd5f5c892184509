// nftables rules that lead connections around a dead machine. docs/adr/0027-node-timings.md derives the values.
import { wantsShortTcpTimeouts } from '../../spec/network/tcp-timeouts.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { durationMs } from '../../spec/upstream/kinds.ts';
import { isMap } from '../../spec/yaml/values.ts';
import { replaceTable } from '../masquerade.ts';

export const RETRY_TABLE = 'quorate_retry';

type RetrySettings = Pick<ClusterSpec, 'kubeProxy' | 'networking' | 'machines' | 'applicationFailover' | 'tcpTimeouts'>;

/** A retransmitted SYN follows its conntrack entry to the same pod. Once that has expired, kube-proxy chooses again. */
export function retryRules(spec: RetrySettings): string {
  const connect = connectRules(kubeProxyTimeouts(spec), ['ct status dnat']);
  return replaceTable('inet', RETRY_TABLE, connect + resetRules(spec));
}

/** For a pod's own network namespace, because Cilium translates a Service's address before the node's rules run. */
export function podRetryRules(spec: RetrySettings): string {
  const toServices = matchServices(spec, 'daddr');
  const connect = connectRules(kubeProxyTimeouts(spec), toServices);
  const newPort = newPortRules(toServices, matchServices(spec, 'saddr'));
  return replaceTable('inet', RETRY_TABLE, connect + newPort + resetRules(spec));
}

function matchServices({ networking }: RetrySettings, field: 'saddr' | 'daddr'): readonly string[] {
  const ipv4 = `ip ${field} ${networking.serviceSubnet}`;
  return networking.serviceSubnetV6 ? [ipv4, `ip6 ${field} ${networking.serviceSubnetV6}`] : [ipv4];
}

const SYN = 'tcp flags & (syn | ack) == syn';
const SYN_ACK = 'tcp flags & (syn | ack) == syn | ack';

function ruleForEach(matches: readonly string[], rule: (match: string) => string): string {
  return matches.map((match) => `        ${rule(match)}`).join('\n');
}

/**
 * With another source port, a retransmitted SYN is a new connection to Cilium: it chooses an endpoint again, and checks
 * the policies for that endpoint. A late response to an earlier attempt must not reach the socket.
 */
function newPortRules(toServices: readonly string[], fromServices: readonly string[]): string {
  return `${segmentSet('sent', 10)}
    chain new_port {
        tcp sequence @sent update @sent { tcp sequence } masquerade fully-random
        add @sent { tcp sequence }
    }
    chain source_nat {
        type nat hook postrouting priority srcnat + 10; policy accept;
${ruleForEach(toServices, (match) => `${SYN} ${match} goto new_port`)}
    }
    chain input {
        type filter hook input priority filter; policy accept;
${ruleForEach(fromServices, (match) => `${SYN_ACK} ${match} ct state invalid drop`)}
    }
`;
}

/** The sequence number alone identifies a segment: nft 1.0.2 of Ubuntu 22.04 cannot concatenate it with a port. */
function segmentSet(name: string, seconds: number): string {
  return `    set ${name} {
        typeof tcp sequence
        size 131072
        flags dynamic, timeout
        timeout ${seconds}s
    }`;
}

/** Seconds, by conntrack's state. */
type Timeouts = Readonly<Record<string, number>>;

/** From the fifth SYN on the entry lasts longer, or a slow endpoint would never be reached. */
function connectRules(others: Timeouts, toServices: readonly string[]): string {
  const timeout = (name: string, seconds: number) => `    ct timeout ${name} {
        protocol tcp
        policy = { ${Object.entries({ syn_sent: seconds, ...others })
          .map((entry) => entry.join(': '))
          .join(', ')} }
    }`;
  return `${segmentSet('attempts', 10)}
${timeout('first_attempts', 1)}
${timeout('later_attempts', 5)}
    chain connect {
        update @attempts { tcp sequence limit rate 1/hour burst 4 packets } ct timeout set "first_attempts" accept
        ct timeout set "later_attempts"
    }
    chain postrouting {
        type filter hook postrouting priority filter; policy accept;
${ruleForEach(toServices, (match) => `${SYN} ${match} goto connect`)}
    }
`;
}

/** An IPv4 header and the longest TCP header. Acknowledgements repeat a sequence number without being retransmitted. */
const LONGEST_BARE_ACK = 80;

/** Resets a client that sends the same data at least four times, over more than 2 s. The chains run before DNAT. */
function resetRules(spec: RetrySettings): string {
  // With a single API server, a client has nowhere else to go.
  const hasOtherServers = spec.machines.filter(({ role }) => role === 'control-plane').length > 1;
  if (!wantsShortTcpTimeouts(spec) || !hasOtherServers) return '';
  const api = spec.networking.apiServiceIP;
  const hooked = (hook: string) => `    chain ${hook} {
        type filter hook ${hook} priority -110; policy accept;
        ip daddr ${api} tcp flags & psh == psh goto api_request
        ip daddr ${api} ip length > ${LONGEST_BARE_ACK} goto api_request
    }`;
  return `${segmentSet('requests', 10)}
${segmentSet('recent_requests', 2)}
    chain api_request {
        update @requests { tcp sequence limit rate over 1/hour burst 3 packets } tcp sequence != @recent_requests reject with tcp reset
        add @recent_requests { tcp sequence }
    }
${hooked('prerouting')}
${hooked('output')}
`;
}

/** A policy replaces all TCP timeouts, also those that kube-proxy sets later. With 0, it leaves the kernel's. */
function kubeProxyTimeouts({ kubeProxy }: RetrySettings): Timeouts {
  const { tcpEstablishedTimeout = '24h', tcpCloseWaitTimeout = '1h' } = isMap(kubeProxy?.conntrack)
    ? kubeProxy.conntrack
    : {};
  return Object.fromEntries(
    Object.entries({ established: tcpEstablishedTimeout, close_wait: tcpCloseWaitTimeout })
      .map(([state, duration]) => [state, Math.floor((durationMs(duration) ?? 0) / 1000)] as const)
      .filter(([, seconds]) => seconds > 0),
  );
}
