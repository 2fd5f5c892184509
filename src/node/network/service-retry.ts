// The retry rules of a node, for the connections that kube-proxy translates.
import { type ClusterSpec, isNode, type MachineSpec } from '../../spec/types.ts';
import { type Component, PLACEMENTS, runsThere, unitPath } from '../component.ts';
import type { MachineFacts } from '../facts/facts.ts';
import { textFile } from '../file.ts';
import { LOADED_TABLES_DIR } from '../paths.ts';
import { listedTableDrift, reloadAfterFlush } from './network.ts';
import { RETRY_TABLE, retryRules } from './retry-rules.ts';

export const RETRY_UNIT = 'quorate-service-retry.service';
const RULES_PATH = '/etc/quorate/nftables/service-retry.nft';
const TABLE = `inet ${RETRY_TABLE}`;
const LISTING_PATH = `${LOADED_TABLES_DIR}/inet-${RETRY_TABLE}`;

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
    name: `${PLACEMENTS.nodes.name}, with applicationFailover fast and kube-proxy`,
    // In place of kube-proxy, Cilium chooses the endpoint once, when the client calls connect().
    has: (spec, machine) =>
      spec.applicationFailover === 'fast' && !spec.networking.cilium?.kubeProxyReplacement && isNode(machine),
  },
  files: [
    textFile(RULES_PATH, ({ spec }) => retryRules(spec), { restarts: RETRY_UNIT }),
    textFile(unitPath(RETRY_UNIT), () => UNIT_FILE),
    reloadAfterFlush(RETRY_UNIT),
  ],
  units: [RETRY_UNIT],
  drift: (_spec, _machine, facts) => listedTableDrift(TABLE, facts),
  change: 'in place',
  retires: true,
  isAuxiliary: true,
};

/** True if the unit has run, and nft or the kernel refused its rules. */
export function isRetryUnsupported(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): boolean {
  const { units, tables, alteredTables = [] } = facts;
  if (!runsThere(serviceRetry, spec, machine) || units[RETRY_UNIT]?.state !== 'active') return false;
  return tables !== undefined && ![...tables, ...alteredTables].includes(TABLE);
}
