// A retransmitted SYN follows its conntrack entry to the same dead pod. Once the entry has expired, kube-proxy's rules
// choose an endpoint again (docs/adr/0027-node-timings.md).
import { type ClusterSpec, isNode, type MachineSpec } from '../../spec/types.ts';
import { durationMs } from '../../spec/upstream/kinds.ts';
import { isMap } from '../../spec/values.ts';
import { type Component, PLACEMENTS, runsThere, unitPath } from '../component.ts';
import type { MachineFacts } from '../facts.ts';
import { textFile } from '../file.ts';
import { replaceTable } from '../masquerade.ts';
import { LOADED_TABLES_DIR } from '../paths.ts';

export const RETRY_UNIT = 'quorate-service-retry.service';
const RULES_PATH = '/etc/quorate/nftables/service-retry.nft';
const NAME = 'quorate_retry';
const TABLE = `inet ${NAME}`;
const LISTING_PATH = `${LOADED_TABLES_DIR}/inet-${NAME}`;

/** A unit of its own, so that a kernel without `ct timeout` still loads the firewall. */
const UNIT_FILE = `[Unit]
Description=quorate: retry unanswered connections to Services at another endpoint
After=quorate-network.service
PartOf=quorate-network.service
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
  about: 'Lets a new connection to a Service try another endpoint when the first does not respond within a second.',
  runsOn: {
    name: `${PLACEMENTS.nodes.name}, with applicationFailover fast and without Cilium`,
    // Cilium chooses endpoints in BPF, with a connection table of its own.
    has: (spec, machine) => spec.applicationFailover === 'fast' && spec.networking.cni !== 'cilium' && isNode(machine),
  },
  files: [
    textFile(RULES_PATH, ({ spec }) => retryRules(spec), { restarts: RETRY_UNIT }),
    textFile(unitPath(RETRY_UNIT), () => UNIT_FILE),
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

/** True if the unit has run, and the kernel refused its rules. */
export function isRetryUnsupported(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): boolean {
  const { units, tables, alteredTables = [] } = facts;
  if (!runsThere(serviceRetry, spec, machine) || units[RETRY_UNIT]?.state !== 'active') return false;
  return tables !== undefined && ![...tables, ...alteredTables].includes(TABLE);
}

/** From the fifth SYN on the entry lasts longer, or a slow endpoint would never be reached. */
export function retryRules(spec: Pick<ClusterSpec, 'kubeProxy'>): string {
  const timeout = (name: string, seconds: number) => `    ct timeout ${name} {
        protocol tcp
        policy = { ${[`syn_sent: ${seconds}`, ...kubeProxyTimeouts(spec)].join(', ')} }
    }`;
  return replaceTable(
    'inet',
    NAME,
    `${timeout('first_attempts', 1)}
${timeout('later_attempts', 5)}
    set attempts {
        typeof tcp sport . tcp sequence
        size 131072
        flags dynamic, timeout
        timeout 10s
    }
    chain postrouting {
        type filter hook postrouting priority filter; policy accept;
        tcp flags & (syn | ack) == syn ct status dnat goto connect
    }
    chain connect {
        update @attempts { tcp sport . tcp sequence limit rate 1/hour burst 4 packets } ct timeout set "first_attempts" accept
        ct timeout set "later_attempts"
    }
`,
  );
}

/** A policy replaces all TCP timeouts, also those that kube-proxy sets later. With 0, it leaves the kernel's. */
function kubeProxyTimeouts({ kubeProxy }: Pick<ClusterSpec, 'kubeProxy'>): readonly string[] {
  const { tcpEstablishedTimeout = '24h', tcpCloseWaitTimeout = '1h' } = isMap(kubeProxy?.conntrack)
    ? kubeProxy.conntrack
    : {};
  return Object.entries({ established: tcpEstablishedTimeout, close_wait: tcpCloseWaitTimeout }).flatMap(
    ([state, duration]) => {
      const seconds = Math.floor((durationMs(duration) ?? 0) / 1000);
      return seconds > 0 ? `${state}: ${seconds}` : [];
    },
  );
}
