// Composes the picture that the dashboard shows.

import type { Observation } from '../../cluster/observed.ts';
import { statusReport } from '../../cluster/status/status.ts';
import { judge } from '../../diagnosis/judge.ts';
import { type ClusterSpec, loadBalancers } from '../../spec/types.ts';
import type { Alert, ClusterState } from './picture.ts';

/** `alerts`: absent when they are unknown. */
export function buildClusterState(spec: ClusterSpec, observed: Observation, alerts?: readonly Alert[]): ClusterState {
  return {
    takenAtMs: observed.takenAtMs,
    status: statusReport(spec, observed),
    balancers: loadBalancers(spec).map(({ name }) => name),
    situations: judge(spec, { observed }).situations,
    ...(alerts === undefined ? {} : { alerts }),
  };
}

/** Values that change constantly. They do not count as a change; the charts show them. */
const VOLATILE_FIELDS = [
  'takenAtMs',
  'recordedAt',
  'renewedAgoMs',
  'ageMs',
  'raftIndex',
  'dbSizeBytes',
  'dbInUseBytes',
  'detail',
  'headroom',
] as const satisfies readonly string[];

/** A fingerprint of the picture that changes only when something has happened, not merely as time passes. */
export function stateFingerprint(picture: ClusterState): string {
  return JSON.stringify(picture, (key, value) =>
    (VOLATILE_FIELDS as readonly string[]).includes(key) ? undefined : value,
  );
}
