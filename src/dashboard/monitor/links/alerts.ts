// Alerts of the cluster's Prometheus, queried from a control plane so that neither the API nor DNS is needed.

import type { Context } from '../../../core/context.ts';
import { hostPort } from '../../../core/network/host-port.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import type { Machine } from '../../../machines/machine.ts';
import { monitoringServiceIps, PROMETHEUS_PORT } from '../../../node/addons/monitoring/names.ts';
import { renderScript, scriptArgv } from '../../../node/scripts/script.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { Alert } from '../picture.ts';
import { END_OF_RESPONSE, openPollStream, type PollStream } from './link.ts';
import pollAlertsScript from './poll-alerts.sh';

export function hasMonitoring(spec: ClusterSpec): boolean {
  return spec.monitoring.enabled;
}

const SCRIPT = renderScript(pollAlertsScript, { END_OF_RESPONSE });

/** Opens a stream that answers each line with Prometheus's alerts. Throws the errors of Machine.open. */
export function openAlerts(ctx: Context, spec: ClusterSpec, machine: Machine) {
  const url = `http://${hostPort(monitoringServiceIps(spec).prometheus, PROMETHEUS_PORT)}/api/v1/alerts`;
  return machine.open(ctx, scriptArgv(SCRIPT, [url]));
}

interface PrometheusAlert {
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly state?: string;
  readonly activeAt?: string;
}

/** Parses a response; undefined if Prometheus sent none. Sorted by severity, then oldest first. */
export function parseAlerts(lines: readonly string[]): readonly Alert[] | undefined {
  const text = lines.find((line) => line.startsWith('{'));
  try {
    const { data } = JSON.parse(text ?? '') as { data?: { alerts?: PrometheusAlert[] } };
    return data?.alerts?.flatMap(toAlert).sort(byGravity);
  } catch {
    return undefined;
  }
}

function toAlert({ labels = {}, annotations = {}, state, activeAt = '' }: PrometheusAlert): Alert[] {
  if (state !== 'firing' && state !== 'pending') return [];
  // The Watchdog always fires; it only matters when it stops.
  if (labels.severity === 'none') return [];
  const url = annotations.runbook_url;
  return [
    {
      name: labels.alertname ?? '',
      severity: labels.severity ?? 'no severity',
      state,
      summary: annotations.summary ?? annotations.message ?? '',
      activeAtMs: Date.parse(activeAt) || 0,
      ...(url !== undefined && URL.canParse(url) && new URL(url).protocol === 'https:' ? { runbookUrl: url } : {}),
    },
  ];
}

function byGravity(a: Alert, b: Alert): number {
  const rank = ({ severity }: Alert) => (severity === 'critical' ? 0 : severity === 'warning' ? 1 : 2);
  return rank(a) - rank(b) || a.activeAtMs - b.activeAtMs;
}

/** Response timeout, milliseconds. curl on the machine gives up after three seconds. */
const RESPONSE_TIMEOUT_MS = 5_000;

export interface AlertWatch {
  /** undefined: no monitoring, or no answer. */
  latest(): readonly Alert[] | undefined;
  ask(): void;
  close(): void;
}

/** Uses the next control plane when one is unreachable. */
export function watchAlerts(ctx: Context, fleet: Fleet): AlertWatch {
  let alerts: readonly Alert[] | undefined;
  let turn = 0;
  let link: PollStream | undefined;
  const openNext = () => {
    const machine = fleet.controlPlanes[turn++ % fleet.controlPlanes.length];
    if (machine === undefined) return undefined;
    return openPollStream({
      open: () => openAlerts(ctx, fleet.spec, machine),
      responseTimeoutMs: RESPONSE_TIMEOUT_MS,
      onAnswer: (lines) => {
        alerts = parseAlerts(lines);
      },
    });
  };
  return {
    latest: () => alerts,
    ask: () => {
      if (!hasMonitoring(fleet.spec)) return;
      if (link === undefined || link.isUnresponsive()) {
        alerts = undefined;
        link?.close();
        link = openNext();
      }
      link?.ask('alerts');
    },
    close: () => link?.close(),
  };
}
