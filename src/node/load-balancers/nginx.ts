// NGINX as the load balancer: TCP passthrough at the virtual IP. The open-source version notices a dead API server
// only when a client's connection fails, and keeps using one that is not ready. HAProxy asks /readyz beforehand.

import { hostPort } from '../../core/network/host-port.ts';
import { API_SERVER_PORT } from '../../spec/network/ports.ts';
import { type ClusterSpec, controlPlanes } from '../../spec/types.ts';
import { type Component, dropInPath } from '../component.ts';
import type { MachineFacts } from '../facts/facts.ts';
import { scriptFile, textFile } from '../file.ts';
import { NGINX_CONFIG_PATH, SCRIPTS_DIR } from '../paths.ts';
import { renderScript } from '../scripts/script.ts';
import {
  balancerDropIn,
  balancerPlacement,
  boundAddresses,
  CONNECT_TIMEOUT_MS,
  DESCRIPTORS_PER_CONNECTION,
  maxConnections,
  oomProtection,
  SPARE_DESCRIPTORS,
} from './balancing.ts';
import checkNginx from './check-nginx.sh';

/** Tells whether the local NGINX works. */
export const CHECK_NGINX_PATH = `${SCRIPTS_DIR}/check-nginx`;

/** The worker answers on this loopback port, for keepalived's check. */
const STUB_PORT = 6444;
const STUB_ANSWER = 'nginx answers';

const UNIT = 'nginx.service';

export const nginx: Component = {
  id: 'nginx',
  part: 'balancer',
  what: 'NGINX configuration',
  about: 'Spreads connections to the virtual IP over the API servers.',
  runsOn: balancerPlacement('nginx'),
  files: [
    textFile(NGINX_CONFIG_PATH, ({ whole, facts }) => nginxConfig(whole, facts), {
      reloads: UNIT,
      check: ['nginx', '-t', '-q', '-c', '{}'],
    }),
    textFile(dropInPath(UNIT), balancerDropIn, { restarts: UNIT }),
    oomProtection(UNIT),
    scriptFile(CHECK_NGINX_PATH, () => renderScript(checkNginx, { STUB_PORT, STUB_ANSWER })),
  ],
  units: [UNIT],
  change: 'in place',
  retires: true,
};

/** Throws SPEC_UNSUPPORTED when the endpoint is a name. */
export function nginxConfig(spec: ClusterSpec, facts: MachineFacts): string {
  const descriptors = DESCRIPTORS_PER_CONNECTION * maxConnections(facts.nofileHard);
  return `# Written by quorate. Only failures are logged: journalctl -u nginx
load_module modules/ngx_stream_module.so;
user www-data;
pid /run/nginx.pid;
error_log stderr warn;
# One process has all connections: what it counts is the whole truth, and it is the one that keepalived's check asks.
worker_processes 1;
worker_rlimit_nofile ${descriptors + SPARE_DESCRIPTORS};
# After a reload the old process keeps its connections. Watches last for hours; without an end, old processes would pile up.
worker_shutdown_timeout 10m;

events {
    worker_connections ${descriptors};
}

stream {
${upstreamBlock(spec)}
${serverBlock(spec)}
    # The load balancer answers by itself here, whatever becomes of the API servers.
    server {
        listen 127.0.0.1:${STUB_PORT};
        return "${STUB_ANSWER}\\n";
    }
}
`;
}

function upstreamBlock(spec: ClusterSpec): string {
  const servers = controlPlanes(spec).map(
    ({ address }) => `        server ${hostPort(address, API_SERVER_PORT)} max_fails=2 fail_timeout=3s;\n`,
  );
  return `    upstream kube_apiserver {
        # Connections live for hours: what counts is how many each server has. One that returns is filled first.
        least_conn;
        # Out for three seconds after two connections that failed. When all are out nobody is served, so it must not be long.
${servers.join('')}    }
`;
}

function serverBlock(spec: ClusterSpec): string {
  const listens = boundAddresses(spec).map(({ authority }) => `        listen ${authority} so_keepalive=15s:5s:3;`);
  return `    server {
        # The address may be on another machine just now (net.ipv4.ip_nonlocal_bind); this one is ready to take it over.
${listens.join('\n')}
        proxy_pass kube_apiserver;
        # The next server is tried for a client that has not been connected yet.
        proxy_connect_timeout ${CONNECT_TIMEOUT_MS}ms;
        proxy_next_upstream on;
        proxy_next_upstream_timeout 5s;
        # Watches, logs -f and exec stay silent for as long as they like (kubeadm #2227); dead peers are found by keepalive.
        proxy_timeout 24h;
        proxy_socket_keepalive on;
    }
`;
}
