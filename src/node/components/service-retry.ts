// A retransmitted SYN follows its conntrack entry to the same dead pod. Once the entry has expired, kube-proxy's rules
// choose an endpoint again. A request to a dead API server gets a reset instead (docs/adr/0027-node-timings.md).
import { wantsShortTcpTimeouts } from '../../spec/tcp-timeouts.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../../spec/types.ts';
import { durationMs } from '../../spec/upstream/kinds.ts';
import { isMap } from '../../spec/values.ts';
import { type Component, PLACEMENTS, runsThere, unitPath } from '../component.ts';
import type { MachineFacts } from '../facts.ts';
import { textFile } from '../file.ts';
import { replaceTable } from '../masquerade.ts';
import { LOADED_TABLES_DIR } from '../paths.ts';
import { reloadAfterFlush } from './network.ts';

export const RETRY_UNIT = 'quorate-service-retry.service';
const RULES_PATH = '/etc/quorate/nftables/service-retry.nft';
const NAME = 'quorate_retry';
const TABLE = `inet ${NAME}`;
const LISTING_PATH = `${LOADED_TABLES_DIR}/inet-${NAME}`;

/**
 * A unit of its own, so that a kernel without `ct timeout` still loads the firewall. It does not restart with the
 * firewall: open connections would lose their timeouts, and older kernels free those while packets read them.
 */
const UNIT_FILE = `[Unit]
Description=quorate: retry unanswered connections to Services at another endpoint
After=quorate-network.service
StartLimitIntervalSec=0

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=-/usr/sbin/nft -f ${RULES_PATH}
ExecStartPost=-/bin/sh -c 'nft -s -t list table ${TABLE} > ${LISTING_PATH}'
ExecStop=-/bin/sh -c 'rm -f ${LISTING_PATH}; nft delete table ${TABLE}'

[Install]
WantedBy=multi-user.target
`;

export const serviceRetry: Component = {
  id: 'service-retry',
  part: 'firewall',
  what: 'retry rules for Services',
  about:
    'Lets a new connection to a Service try another endpoint when the first does not respond within a second, and resets connections to a dead API server.',
  runsOn: {
    name: `${PLACEMENTS.nodes.name}, with applicationFailover fast and without Cilium`,
    // Cilium chooses endpoints in BPF, with a connection table of its own.
    has: (spec, machine) => spec.applicationFailover === 'fast' && spec.networking.cni !== 'cilium' && isNode(machine),
  },
  files: [
    textFile(RULES_PATH, ({ spec }) => retryRules(spec), { restarts: RETRY_UNIT }),
    textFile(unitPath(RETRY_UNIT), () => UNIT_FILE),
    reloadAfterFlush(RETRY_UNIT),
  ],
  units: [RETRY_UNIT],
  drift: (_spec, _machine, { tables, alteredTables }) => {
    if (tables === undefined || !alteredTables?.includes(TABLE)) return [];
    return [
      tables.includes(TABLE) ? `rules were changed in nftables table ${TABLE}` : `nftables has no table ${TABLE}`,
    ];
  },
  change: 'in place',
  retires: true,
};

/** True if the unit has run, and nft or the kernel refused its rules. */
export function isRetryUnsupported(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): boolean {
  const { units, tables, alteredTables = [] } = facts;
  if (!runsThere(serviceRetry, spec, machine) || units[RETRY_UNIT]?.state !== 'active') return false;
  return tables !== undefined && ![...tables, ...alteredTables].includes(TABLE);
}

type RetrySettings = Pick<ClusterSpec, 'kubeProxy' | 'networking' | 'machines' | 'applicationFailover' | 'tcpTimeouts'>;

export function retryRules(spec: RetrySettings): string {
  // With a single API server, a client has nowhere else to go.
  const resetsApi =
    wantsShortTcpTimeouts(spec) && spec.machines.filter(({ role }) => role === 'control-plane').length > 1;
  const reset = resetsApi ? resetRules(spec.networking.apiServiceIP) : '';
  return replaceTable('inet', NAME, `${connectRules(kubeProxyTimeouts(spec))}${reset}`);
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
function connectRules(others: Timeouts): string {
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
        tcp flags & (syn | ack) == syn ct status dnat goto connect
    }
`;
}

/** An IPv4 header and the longest TCP header. Acknowledgements repeat a sequence number without being retransmitted. */
const LONGEST_BARE_ACK = 80;

/** Resets a client that sends the same data at least four times, over more than 2 s. The chains run before DNAT. */
function resetRules(api: string): string {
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
