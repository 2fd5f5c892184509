// Traefik does not show whether its routes are current, and a restart would close its clients' connections.
import { scaled } from '../../../core/time/time-factor.ts';
import { GATEWAY_NAMESPACE } from '../../../node/addons/gateway/gateway.ts';
import type { V1Pod } from '../../kube/api-types.ts';
import type { Observation } from '../../observed.ts';
import { isReady } from '../../pods/pods.ts';

/** client-go pauses up to 60 s before it watches again, and after a restore once more before it lists. */
const RELIST_MS = 135_000;

const startOf = ({ status }: V1Pod): number =>
  Date.parse(status?.containerStatuses?.[0]?.state?.running?.startedAt ?? '');

/** The gateway's pods that have outlived all API servers, and may not have read the API since. */
export function reconnectingGateways({ machines, takenAtMs }: Observation, pods: readonly V1Pod[]): readonly V1Pod[] {
  const starts = Object.values(machines).flatMap(({ facts }) => facts?.startedMs?.['kube-apiserver'] ?? []);
  const firstMs = Math.min(...starts);
  if (starts.length === 0 || takenAtMs - firstMs > scaled(RELIST_MS)) return [];
  return pods.filter((pod) => pod.metadata?.namespace === GATEWAY_NAMESPACE && isReady(pod) && startOf(pod) < firstMs);
}
