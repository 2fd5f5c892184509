// What HAProxy and NGINX have in common.
import { QuorateError } from '../../core/errors.ts';
import {
  balancerHosts,
  ownBalancerType,
  type ServedAddress,
  servedAddresses,
} from '../../spec/network/previous-endpoints.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { type Component, PLACEMENTS, type Placement, unitPath } from '../component.ts';
import { textFile } from '../file.ts';

/** One socket to the client, one to the API server. */
export const DESCRIPTORS_PER_CONNECTION = 2;
/** For checks, listeners and logs. */
export const SPARE_DESCRIPTORS = 200;
/** Enough for Kubernetes' limit of 5,000 nodes, each with a kubelet and a proxy. */
const MAX_CONNECTIONS = 10_000;

/** A powered-off machine never responds, so the load balancer tries another API server after this time. */
export const CONNECT_TIMEOUT_MS = 300;

/** As many as the limit of open files allows. With more, HAProxy does not start ("Cannot raise FD limit"). */
export function maxConnections(nofileHard: number): number {
  const possible = Math.floor((nofileHard - SPARE_DESCRIPTORS) / DESCRIPTORS_PER_CONNECTION);
  // Whole hundreds, so that a slightly different limit does not change the file.
  return Math.max(100, Math.min(MAX_CONNECTIONS, Math.floor(possible / 100) * 100));
}

/**
 * Throws SPEC_UNSUPPORTED for a DNS name: the load balancer must bind one IP, as API servers use the same port.
 */
export function boundAddresses(spec: ClusterSpec): readonly ServedAddress[] {
  const { endpoint } = spec;
  const addresses = servedAddresses(spec);
  if (addresses.length > 0) return addresses;
  throw new QuorateError('SPEC_UNSUPPORTED', `controlPlaneEndpoint ${endpoint.host} is not an IP address`, {
    hint: 'use a free IP address in the machines’ network, or set loadBalancer: { type: external }',
  });
}

/** Machines that run quorate's load balancer, of any type unless one is given. */
export function balancerPlacement(type?: 'haproxy' | 'nginx'): Placement {
  return {
    name: `${PLACEMENTS.balancers.name}${type === undefined ? '' : `, with type ${type}`}`,
    has: (spec, machine) =>
      (type === undefined || ownBalancerType(spec) === type) &&
      balancerHosts(spec).some(({ name }) => name === machine.name),
  };
}

/** Restarts the load balancer at once, always. */
export function balancerDropIn(): string {
  return `[Unit]
After=quorate-network.service
StartLimitIntervalSec=0

[Service]
Restart=always
RestartSec=500ms
# With cgroup v1 systemd is not told that a killed service has no process left, and would wait 90 s before it starts it again (measured by a drill).
TimeoutStopSec=3
`;
}

/** Below the -997 of critical pods, so that the kernel kills a runaway API server first. */
export const OOM_SCORE = -999;

/**
 * systemd sets the score only at a start, which would cut connections or move the virtual IP. So a reload sets it too:
 * first in the main process, whose new children inherit it. Without CAP_SYS_RESOURCE, both ways fail harmlessly.
 */
const OOM_DROP_IN = `[Service]
OOMScoreAdjust=${OOM_SCORE}
ExecReload=-/bin/sh -c 'exec 2> /dev/null; protect() { echo ${OOM_SCORE} > /proc/$$1/oom_score_adj; }; protect $$MAINPID; for pid in $$(pgrep -P $$MAINPID); do protect $$pid; done'
`;

/** Lets a packaged unit outlive the process that takes the machine's memory. */
export function oomProtection(unit: string): Component['files'][number] {
  return textFile(`${unitPath(unit)}.d/20-quorate-oom.conf`, () => OOM_DROP_IN, { reloads: unit });
}
