// HAProxy in front of the API servers, configured as an administrator would do it by hand.
import type { Context } from '../../core/context.ts';
import { hostPort } from '../../core/network/host-port.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { runScript } from '../../node/scripts/script.ts';
import { API_SERVER_PORT } from '../../spec/network/ports.ts';
import { type ClusterSpec, controlPlanes } from '../../spec/types.ts';
import { balancerOf } from '../scene.ts';
import copyOnceScript from './copy-once.sh';

export const HAPROXY_CONFIG = '/etc/haproxy/haproxy.cfg';
/** The file of the Debian package. */
const PACKAGE_CONFIG = `${HAPROXY_CONFIG}.package`;

/** `names`: control planes that get connections; default: all. */
export function haproxyConfig(spec: ClusterSpec, names?: readonly string[]): string {
  const servers = controlPlanes(spec).filter(({ name }) => names?.includes(name) ?? true);
  return `global
    log stdout format raw local0 notice
    maxconn 4000

defaults
    mode tcp
    log global
    option redispatch 1
    timeout connect 2s
    timeout client 1h
    timeout server 1h

frontend kubernetes
    bind *:${spec.endpoint.port}
    default_backend control-planes

backend control-planes
    option httpchk GET /readyz
    http-check expect status 200
    default-server check check-ssl verify none inter 1s fall 2 rise 2 on-marked-down shutdown-sessions
${servers.map(({ name, address }) => `    server ${name} ${hostPort(address, API_SERVER_PORT)}\n`).join('')}`;
}

/** Starts HAProxy on the load balancer with this configuration. */
export async function startBalancer(ctx: Context, { spec, machine }: Fleet, names?: readonly string[]): Promise<void> {
  const host = machine(balancerOf(spec).name);
  await runScript(ctx, host, copyOnceScript, [HAPROXY_CONFIG, PACKAGE_CONFIG]);
  await host.writeFiles(ctx, [{ path: HAPROXY_CONFIG, content: haproxyConfig(spec, names), mode: 0o644 }]);
  await host.exec(ctx, ['systemctl', 'enable', 'haproxy.service']);
  await host.exec(ctx, ['systemctl', 'restart', 'haproxy.service']);
}

/** Restores the package's HAProxy configuration and stops HAProxy. */
export async function removeBalancer(ctx: Context, { spec, machine }: Fleet): Promise<void> {
  const host = machine(balancerOf(spec).name);
  await host.exec(ctx, ['systemctl', 'disable', '--now', 'haproxy.service']);
  await host.exec(ctx, ['mv', PACKAGE_CONFIG, HAPROXY_CONFIG]);
}
