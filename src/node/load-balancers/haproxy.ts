// The load balancer for the API servers: TCP passthrough at the virtual IP.

import { dirname } from 'node:path/posix';
import { hostPort } from '../../core/network/host-port.ts';
import { certificatePath } from '../../pki/names.ts';
import { trustAnchors } from '../../pki/trust-anchors.ts';
import { HAPROXY_METRICS_PORT } from '../../spec/network/ports.ts';
import { apiServerPortOf } from '../../spec/owners.ts';
import { type ClusterSpec, controlPlanes, type MachineSpec } from '../../spec/types.ts';
import { CHECK_HAPROXY_PATHS, nodeBackend } from '../backend.ts';
import { type Component, dropInPath, type NodeInput } from '../component.ts';
import type { MachineFacts } from '../facts/facts.ts';
import { failoverTimings } from '../failover.ts';
import { scriptFile, textFile } from '../file.ts';
import { HAPROXY_CONFIG_PATH, HAPROXY_STATS_SOCKET, NODE_BALANCER_CONFIG_PATH } from '../paths.ts';
import { renderScript } from '../scripts/script.ts';
import {
  balancerDropIn,
  balancerPlacement,
  boundAddresses,
  CONNECT_TIMEOUT_MS,
  maxConnections,
  oomProtection,
} from './balancing.ts';
import checkHaproxy from './check-haproxy.sh';
import closeSessions from './close-sessions.lua';
import skipStartingServers from './skip-starting-servers.lua';

const UNIT = 'haproxy.service';
const SKIP_STARTING_PATH = `${dirname(HAPROXY_CONFIG_PATH)}/quorate-skip-starting-servers.lua`;
/** Without -q, which hides the reasons (HAProxy 2.6). */
export const CHECK_CONFIG: readonly string[] = ['haproxy', '-c', '-f', '{}'];

/** Only where the cluster CA is an intermediate, and its file lacks the root. */
export const TRUST_ANCHORS_PATH = '/etc/haproxy/quorate-ca.pem';
/** The same for the node-local load balancer, which also runs where this HAProxy does not. */
export const NODE_TRUST_ANCHORS_PATH = `${dirname(NODE_BALANCER_CONFIG_PATH)}/node-balancer-ca.pem`;

export function trustAnchorsOn({ certificates, layout }: MachineFacts): string | undefined {
  return trustAnchors(certificates[layout.caFile]);
}

export const haproxy: Component = {
  id: 'haproxy',
  part: 'balancer',
  what: 'HAProxy configuration',
  about: 'Spreads connections to the virtual IP over the API servers that are ready.',
  runsOn: balancerPlacement('haproxy'),
  files: [
    sessionCloser(HAPROXY_CONFIG_PATH, UNIT, (spec) => failoverTimings(spec).sessionGraceMs),
    textFile(SKIP_STARTING_PATH, () => skipStartingServers, { reloads: UNIT }),
    textFile(
      HAPROXY_CONFIG_PATH,
      ({ whole, machine, facts }) => `${haproxyConfig(whole, facts)}${haproxyMetrics(whole, machine)}`,
      { reloads: UNIT, check: CHECK_CONFIG },
    ),
    textFile(TRUST_ANCHORS_PATH, ({ facts }) => trustAnchorsOn(facts), { reloads: UNIT }),
    textFile(dropInPath(UNIT), balancerDropIn, { restarts: UNIT }),
    oomProtection(UNIT),
    ...CHECK_HAPROXY_PATHS.map((path) =>
      scriptFile(path, ({ spec, machine }: NodeInput) =>
        path === nodeBackend(spec).checkHaproxyPath ? renderScript(checkHaproxy, { MACHINE: machine.name }) : undefined,
      ),
    ),
  ],
  units: [UNIT],
  watches: [{ path: certificatePath('ca'), reloads: UNIT }],
  change: 'in place',
  retires: true,
};

/** Identical on all load balancers. Throws SPEC_UNSUPPORTED when the endpoint is a DNS name. */
export function haproxyConfig(spec: ClusterSpec, facts: MachineFacts): string {
  const binds = boundAddresses(spec).map(({ authority }) => `    bind ${authority} transparent`);
  return `${globalSection(HAPROXY_STATS_SOCKET, maxConnections(facts.nofileHard))}${loadScripts(spec, HAPROXY_CONFIG_PATH, SKIP_STARTING_PATH)}
${defaultsSection(spec)}
frontend virtual-ip
    # transparent: the address may be on another machine just now; this one is ready to take it over.
${binds.join('\n')}
    # When none is ready, any that takes connections is better: one that is only slow still answers.
    use_backend any-kube-apiserver if { nbsrv(kube-apiserver) eq 0 }
    default_backend kube-apiserver

${backendSection(spec, facts)}`;
}

/** HAProxy's own exporter, for clusters with monitoring. */
function haproxyMetrics({ monitoring }: ClusterSpec, { address }: MachineSpec): string {
  if (!monitoring.enabled) return '';
  return `
frontend metrics
    mode http
    bind ${hostPort(address, HAPROXY_METRICS_PORT)}
    timeout client 10s
    http-request use-service prometheus-exporter if { path /metrics }
    http-request return status 404
`;
}

export function globalSection(socket: string, connections: number): string {
  return `# Written by quorate. Which API servers are up: echo "show stat" | socat stdio ${socket}
global
    # Changes of state only (notice); one line a connection would be level info.
    log stdout format short daemon notice
    user haproxy
    group haproxy
    chroot ${dirname(socket)}
    maxconn ${connections}
    # expose-fd: a reload hands the listening socket over, and no connection is refused.
    stats socket ${socket} mode 660 level admin expose-fd listeners
.if version_atleast(2.6)
    # Nothing uses the HTTP client. Loading the system's CAs for it takes most of the CPU of a start.
    httpclient.ssl.verify none
.endif
`;
}

export const hasOneServer = (spec: ClusterSpec): boolean => controlPlanes(spec).length === 1;

/** The script that closes the sessions of servers that are down. It goes before the configuration that loads it. */
export function sessionCloser(
  configPath: string,
  unit: string,
  graceMsOf: (spec: ClusterSpec) => number,
): Component['files'][number] {
  const script = ({ whole }: NodeInput) => `local GRACE_MS = ${graceMsOf(whole)}\n${closeSessions}`;
  return textFile(closerPath(configPath), script, { reloads: unit });
}

function closerPath(configPath: string): string {
  return `${dirname(configPath)}/quorate-close-sessions.lua`;
}

/** Lines of the global section. The only API server keeps its sessions, because its clients have no other. */
export function loadScripts(spec: ClusterSpec, configPath: string, ...more: readonly string[]): string {
  if (hasOneServer(spec)) return '';
  return `.if version_atleast(3.1)
    tune.lua.bool-sample-conversion normal
.endif
    # quorate checks a copy of this file before it installs the script.
.if streq("\${.FILE}",${configPath})
${[closerPath(configPath), ...more].map((path) => `    lua-load ${path}`).join('\n')}
.endif
`;
}

/** With one API server, frequent checks cannot redirect clients and only add load. */
function checkTimings(spec: ClusterSpec): { readonly readyzIntervalMs: number; readonly readyzTimeoutMs?: number } {
  return hasOneServer(spec) ? { readyzIntervalMs: 10_000 } : failoverTimings(spec);
}

export function checkIntervals(spec: ClusterSpec): string {
  return `inter ${checkTimings(spec).readyzIntervalMs}ms fastinter 250ms downinter 1s fall 2 rise 2`;
}

export function defaultsSection(spec: ClusterSpec): string {
  const { readyzTimeoutMs } = checkTimings(spec);
  return `defaults
    mode tcp
    log global
    option dontlognull
    # A machine that is switched off does not answer at all: after ${CONNECT_TIMEOUT_MS} ms the connection tries another one, on the first retry.
    timeout connect ${CONNECT_TIMEOUT_MS}ms
    retries 3
    option redispatch 1
${readyzTimeoutMs === undefined ? '' : `    timeout check ${readyzTimeoutMs}ms\n`}    # Watches, logs -f and exec stay silent for as long as they like (kubeadm #2227); dead peers are found by keepalive.
    timeout client 24h
    timeout server 24h
    timeout tunnel 24h
    option clitcpka
    # When the virtual IP leaves, nobody ends its connections here. Should it come back while one is left, a client that has the same port by then is not
    # reset: nobody answers it.
    clitcpka-idle 15s
    clitcpka-intvl 5s
    clitcpka-cnt 3
    option srvtcpka
    srvtcpka-idle 5s
    srvtcpka-intvl 1s
    srvtcpka-cnt 3
`;
}

export function httpCheck(spec: ClusterSpec, uri: string): string {
  return `    option httpchk
    http-check send meth GET uri ${uri} ver HTTP/1.1 hdr Host kubernetes
    http-check expect status ${nodeBackend(spec).readyStatuses}`;
}

/** Options of a server that is checked, and must have a certificate of this cluster. */
export function tlsCheck(
  spec: ClusterSpec,
  facts: MachineFacts,
  anchors = trustAnchorsOn(facts) && NODE_TRUST_ANCHORS_PATH,
): string {
  const { caFile } = nodeBackend(spec).apiServer(facts.layout);
  return `check check-ssl verify required ca-file ${anchors ?? caFile} check-sni kubernetes verifyhost kubernetes`;
}

function backendSection(spec: ClusterSpec, facts: MachineFacts): string {
  const servers = controlPlanes(spec).map(
    ({ name, address }) => `    server ${name} ${hostPort(address, apiServerPortOf(spec))}`,
  );
  return `backend kube-apiserver
    # Connections live for hours: what counts is how many each server has. Of two drawn at random, the one with fewer: a server that has just started, cold and
    # busy, would otherwise get every client that comes (HAProxy's manual, random: "the hammering effect").
    balance random(2)
    # Ready, not merely alive: while a server starts or drains, /readyz says so.
${httpCheck(spec, '/readyz')}
    default-server ${tlsCheck(spec, facts, trustAnchorsOn(facts) && TRUST_ANCHORS_PATH)} ${checkIntervals(spec)}
${servers.join('\n')}

backend any-kube-apiserver
    balance random(2)
${servers.join('\n')}
`;
}
