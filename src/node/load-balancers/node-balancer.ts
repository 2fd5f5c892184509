// HAProxy on each node's loopback, with its own unit and files: the host may run another HAProxy.

import { createHash } from 'node:crypto';
import { basename, dirname } from 'node:path/posix';
import { hostPort } from '../../core/network/host-port.ts';
import { certificatePath } from '../../pki/names.ts';
import { NODE_BALANCER } from '../../spec/network/node-api.ts';
import { API_SERVER_PORT } from '../../spec/network/ports.ts';
import { type ClusterSpec, controlPlanes, isNode, type MachineSpec, machinesOf } from '../../spec/types.ts';
import { type Component, type Drift, type NodeInput, PLACEMENTS, unitPath } from '../component.ts';
import type { MachineFacts } from '../facts/facts.ts';
import { scriptFile, textFile } from '../file.ts';
import { NODE_BALANCER_CONFIG_PATH, NODE_BALANCER_SOCKET, SCRIPTS_DIR } from '../paths.ts';
import { sandbox } from '../scripts/sandbox.ts';
import { renderScript } from '../scripts/script.ts';
import { maxConnections, OOM_SCORE } from './balancing.ts';
import {
  CHECK_CONFIG,
  globalSection,
  hasOneServer,
  httpCheck,
  loadScripts,
  sessionCloser,
  tlsCheck,
} from './haproxy.ts';
import watchNodeBalancer from './watch-node-balancer.sh';

export const NODE_BALANCER_UNIT = 'quorate-node-balancer.service';
/** It starts and stops with the load balancer. Inside that unit it would delay each restart on cgroup v1. */
const WATCHDOG_UNIT = 'quorate-node-balancer-watchdog.service';
const WATCHDOG_PATH = `${SCRIPTS_DIR}/watch-node-balancer`;
const WATCHDOG_UNIT_FILE = `[Unit]
Description=quorate: restart the node-local load balancer when it hangs
PartOf=${NODE_BALANCER_UNIT}

[Service]
ExecStart=${WATCHDOG_PATH}
Restart=always
RestartSec=5
TimeoutStopSec=1
${sandbox({ capabilities: [], writes: 'state', hasNetwork: false, memory: '64M' })}`;

const MAX_CONNECTIONS = 1_000;
/** For a check's TCP and TLS handshakes together, and again for its response. */
const TIMEOUT_MS = 1_000;
const RECHECK_MS = 500;
/** The kernel ends a connection whose packets stay unacknowledged for this long. */
const UNACKNOWLEDGED_MS = 3_000;
/** Names of backup servers. No machine has an underscore in its name. */
const UNCHECKED = 'any_';
const ENDPOINT = '_endpoint';

export const nodeBalancer: Component = {
  id: 'node-balancer',
  part: 'kubelet',
  what: 'node-local load balancer',
  about: `HAProxy at ${NODE_BALANCER.authority}. Connects the kubelet, kube-proxy and the pod network to a ready API server.`,
  runsOn: {
    name: `${PLACEMENTS.nodes.name}, with loadBalancer.nodeLocal`,
    has: (spec, machine) => spec.loadBalancer.nodeLocal === true && isNode(machine),
  },
  files: [
    // A kubelet has to renew its Lease before its node counts as NotReady, so it cannot wait.
    sessionCloser(NODE_BALANCER_CONFIG_PATH, NODE_BALANCER_UNIT, () => 0),
    textFile(NODE_BALANCER_CONFIG_PATH, nodeBalancerConfig, { reloads: NODE_BALANCER_UNIT, check: CHECK_CONFIG }),
    scriptFile(WATCHDOG_PATH, () => renderScript(watchNodeBalancer, { UNIT: NODE_BALANCER_UNIT }), {
      restarts: WATCHDOG_UNIT,
    }),
    textFile(unitPath(WATCHDOG_UNIT), () => WATCHDOG_UNIT_FILE, { restarts: WATCHDOG_UNIT }),
    textFile(unitPath(NODE_BALANCER_UNIT), unit),
  ],
  units: [NODE_BALANCER_UNIT],
  drift: (_spec, _machine, facts) => watchdogDrift(facts),
  watches: [{ path: certificatePath('ca'), reloads: NODE_BALANCER_UNIT }],
  change: 'in place',
  retires: true,
};

function watchdogDrift({ units }: MachineFacts): readonly Drift[] {
  const isStopped = ['inactive', 'failed'].includes(units[WATCHDOG_UNIT]?.state ?? '');
  if (!isStopped || !units[NODE_BALANCER_UNIT]?.active) return [];
  return [{ what: `${WATCHDOG_UNIT} is not running`, units: [WATCHDOG_UNIT], isAuxiliary: true }];
}

/** At most 100 checks a second reach an API server. In steps, so that a join rarely changes the other nodes. */
export function checkIntervalMs(spec: ClusterSpec): number {
  const nodes = controlPlanes(spec).length + machinesOf(spec, 'worker').length;
  return nodes <= 200 ? 2_000 : Math.ceil(nodes / 500) * 5_000;
}

/** In a control plane's HAProxy, the names of all servers that lead to another machine. */
export function otherServers(spec: ClusterSpec, own: string): readonly string[] {
  return controlPlanes(spec).flatMap(({ name }) => (name === own ? [] : [name]));
}

/** A control plane starts with itself. Workers start at different places, or all kubelets would use one server. */
function serversInOrder(spec: ClusterSpec, { name }: MachineSpec): readonly MachineSpec[] {
  const servers = controlPlanes(spec);
  const own = servers.findIndex((server) => server.name === name);
  const first = own >= 0 ? own : createHash('sha256').update(name).digest().readUInt32BE() % servers.length;
  return [...servers.slice(first), ...servers.slice(0, first)];
}

export function nodeBalancerConfig({ spec, whole, machine, facts }: NodeInput): string {
  // On each line, because HAProxy 2.6 ignores it in default-server.
  const timeout = `tcp-ut ${UNACKNOWLEDGED_MS}ms`;
  const servers = serversInOrder(whole, machine).map(
    ({ name, address }) => `${name} ${hostPort(address, API_SERVER_PORT)} ${timeout}`,
  );
  const isControlPlane = machine.role === 'control-plane';
  // With its own API server, a control plane does not notice the loss of another one.
  const preference = isControlPlane ? ' weight 256' : '';
  const intervalMs = checkIntervalMs(whole);
  const isNamed = !isControlPlane && spec.endpoint.vip === undefined;
  const resolved = isNamed ? ' resolvers host resolve-prefer ipv4 init-addr none' : '';
  const [own = ''] = servers;
  // The clients of the only API server have nowhere else to go, so a check may take its whole, longer interval.
  const checks = hasOneServer(whole)
    ? `inter ${5 * intervalMs}ms downinter ${intervalMs}ms`
    : `inter ${intervalMs}ms on-marked-up shutdown-backup-sessions`;
  return `${globalSection(NODE_BALANCER_SOCKET, Math.min(MAX_CONNECTIONS, maxConnections(facts.nofileHard)))}    nbthread 1
    # After a reload the old process checks nothing, so it must not keep its connections.
    hard-stop-after 30s
${loadScripts(whole, NODE_BALANCER_CONFIG_PATH)}${isNamed ? RESOLVERS : ''}
listen kube-apiserver
    bind ${NODE_BALANCER.authority}
    mode tcp
    log global
    option dontlognull
    balance roundrobin
    timeout connect ${TIMEOUT_MS}ms
${hasOneServer(whole) ? '' : `    timeout check ${TIMEOUT_MS}ms\n`}    retries ${servers.length}
    option redispatch 1
    # Both end a session at once that is cut while it connects. Without any filter, HAProxy 3.0 leaves it open.
    option abortonclose
.if version_atleast(2.7)
    filter trace quiet
.endif
    timeout client 24h
    timeout server 24h
    # With tcp-ut, the kernel notices a machine without power, however rare the checks are.
    option srvtcpka
    srvtcpka-idle 1s
    srvtcpka-intvl 1s

${isControlPlane ? ownBackup(own) : allBackups(servers, `${spec.endpoint.authority} ${timeout}${resolved}`)}

    # A server that shuts down finishes its requests, and sends its clients away itself.
${httpCheck(spec, '/readyz?exclude=shutdown')}
    default-server ${tlsCheck(spec, facts)} fastinter ${RECHECK_MS}ms fall 2 rise 3 ${checks}
${servers.map((server, index) => `    server ${server}${index === 0 ? preference : ''}`).join('\n')}
${isControlPlane ? refusal(machine) : ''}`;
}

function allBackups(servers: readonly string[], endpoint: string): string {
  return `    # Only while none is ready. A slow server still responds, and the endpoint helps if this list is out of date.
    option allbackups
${servers.map((server) => `    server ${UNCHECKED}${server} backup\n`).join('')}    server ${ENDPOINT} ${endpoint} backup`;
}

/** A kubelet starts no static pod until its first request for its Node ends, which takes minutes without a quorum. */
function ownBackup(own: string): string {
  return `    # Only while none is ready. Not the others: they may be waiting for this machine's etcd.
    server ${UNCHECKED}${own} backup track listening/own`;
}

/** client-go retries a closed connection ten times, which would delay the static pods too. */
function refusal({ address }: MachineSpec): string {
  return `
    # While no server can be used, clients get an HTTP error in place of TLS, which they do not retry.
    use_backend refuse if { nbsrv(kube-apiserver) eq 0 }

backend refuse
    mode http
    timeout connect ${TIMEOUT_MS}ms
    timeout server ${TIMEOUT_MS}ms

backend listening
    timeout connect ${TIMEOUT_MS}ms
    timeout server ${TIMEOUT_MS}ms
    default-server inter 2s fastinter 1s downinter ${RECHECK_MS}ms fall 2 rise 1
    server own ${hostPort(address, API_SERVER_PORT)} check
`;
}

const RESOLVERS = `
# In the background: HAProxy starts and works without DNS.
resolvers host
.if defined(HAS_RESOLV_CONF)
    parse-resolv-conf
.endif
    timeout resolve 30s
    timeout retry 5s
`;

function unit(): string {
  const haproxy = `/usr/sbin/haproxy -f ${NODE_BALANCER_CONFIG_PATH}`;
  return `[Unit]
Description=quorate: node-local load balancer for the API servers
After=network-online.target
Before=kubelet.service
Wants=${WATCHDOG_UNIT}
StartLimitIntervalSec=0

[Service]
Type=notify
RuntimeDirectory=${basename(dirname(NODE_BALANCER_SOCKET))}
# HAProxy would exit if it could not read that file, as when systemd-resolved has not started.
ExecStart=/bin/sh -c '[ ! -r /etc/resolv.conf ] || export HAS_RESOLV_CONF=1; exec ${haproxy} -Ws'
SyslogIdentifier=haproxy
ExecReload=${haproxy} -c
ExecReload=/bin/kill -USR2 $MAINPID
KillMode=mixed
SuccessExitStatus=143
OOMScoreAdjust=${OOM_SCORE}
Restart=always
RestartSec=500ms
TimeoutStopSec=3

[Install]
WantedBy=multi-user.target
`;
}
