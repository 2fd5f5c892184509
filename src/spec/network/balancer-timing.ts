// How long an API server keeps serving after SIGTERM, so that load balancers notice in time that it is going.
import { DEFAULTS } from '../defaults.ts';
import { type ClusterSpec, controlPlanes } from '../types.ts';
import { durationMs } from '../upstream/kinds.ts';

export const SHUTDOWN_DELAY_FLAG = 'shutdown-delay-duration';
/** quorate's HAProxy needs 1.5 s to notice (node/failover.ts), kube-proxies about 2 s more. */
export const MIN_SHUTDOWN_DELAY_SECONDS = 5;

/** Undefined without an external load balancer, and for a single API server, whose clients have nowhere else to go. */
export function externalDetectionSeconds(spec: ClusterSpec): number | undefined {
  const { type, detectionSeconds = DEFAULTS.detectionSeconds } = spec.loadBalancer;
  return type === 'external' && !spec.endpoint.isRoundRobin && controlPlanes(spec).length > 1
    ? detectionSeconds
    : undefined;
}

/** The flag in apiServer.extraArgs takes precedence, as every flag there does. */
export function shutdownDelaySeconds(spec: ClusterSpec): number {
  const writtenMs = durationMs(spec.apiServer?.extraArgs?.[SHUTDOWN_DELAY_FLAG]);
  if (writtenMs !== undefined) return Math.ceil(writtenMs / 1000);
  return externalDetectionSeconds(spec) ?? MIN_SHUTDOWN_DELAY_SECONDS;
}
