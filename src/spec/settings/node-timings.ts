// How soon a node without heartbeats is NotReady, and its pods are evicted (docs/adr/0027-node-timings.md).
import type { ClusterSpec } from '../types.ts';
import { durationMs } from '../upstream/kinds.ts';

export interface NodeLossTimings {
  /** Time without heartbeats after which a node is NotReady. */
  readonly graceSeconds: number;
  /** How long new pods stay bound to such a node. */
  readonly tolerationSeconds: number;
}

interface NodeTimings extends NodeLossTimings {
  /** How often the controller manager checks the leases. Noticing a loss takes up to two periods longer. */
  readonly monitorSeconds: number;
  /** A kubelet renews its lease after a quarter of this. */
  readonly leaseSeconds: number;
  /** How often a kubelet checks its status, and the timeout of a heartbeat. */
  readonly statusSeconds: number;
}

/** Of a resolved or of a written cluster.yaml. */
interface Settings {
  readonly failover?: string | null;
  readonly applicationFailover?: string | null;
  readonly timeFactor?: number | null;
}

export const UPSTREAM_NODE_TIMINGS: NodeTimings = {
  graceSeconds: 50,
  tolerationSeconds: 300,
  monitorSeconds: 5,
  leaseSeconds: 40,
  statusSeconds: 10,
};

/** Undefined: the components keep their defaults. */
export function nodeTimingsOf({ failover, applicationFailover, timeFactor }: Settings): NodeTimings | undefined {
  const scaled = (name: keyof NodeTimings, seconds: number) =>
    Math.min(Math.round(seconds * (timeFactor ?? 1)), UPSTREAM_NODE_TIMINGS[name]);
  if (applicationFailover === 'fast') {
    return {
      graceSeconds: scaled('graceSeconds', 17),
      tolerationSeconds: scaled('tolerationSeconds', 20),
      monitorSeconds: scaled('monitorSeconds', 1),
      leaseSeconds: scaled('leaseSeconds', 12),
      statusSeconds: scaled('statusSeconds', 5),
    };
  }
  if (failover !== 'fast') return undefined;
  return { graceSeconds: 20, tolerationSeconds: 30, monitorSeconds: 2, leaseSeconds: 16, statusSeconds: 4 };
}

/** `flag` returns a flag of the controller manager or the API server. */
export function nodeLossOfFlags(
  flag: (name: string) => unknown,
  defaults: NodeLossTimings = UPSTREAM_NODE_TIMINGS,
): NodeLossTimings {
  return {
    graceSeconds: (durationMs(flag('node-monitor-grace-period')) ?? defaults.graceSeconds * 1000) / 1000,
    tolerationSeconds: Number(flag('default-unreachable-toleration-seconds') ?? defaults.tolerationSeconds),
  };
}

/** What cluster.yaml asks for, with its extraArgs. */
export function nodeLossOf(spec: ClusterSpec): NodeLossTimings {
  const flags = { ...spec.controllerManager?.extraArgs, ...spec.apiServer?.extraArgs };
  return nodeLossOfFlags((name) => [flags[name]].flat().at(-1), nodeTimingsOf(spec));
}

export function secondsToEviction({ graceSeconds, tolerationSeconds }: NodeLossTimings): number {
  return graceSeconds + tolerationSeconds;
}

export function slowestNodeLoss(all: readonly NodeLossTimings[]): NodeLossTimings | undefined {
  return all.toSorted((a, b) => secondsToEviction(a) - secondsToEviction(b)).at(-1);
}
