// The report of host/hardware-probe.sh. It is in Prometheus' text format, so that the node exporter serves it too.
import type { DiskWrites } from './disk-writes.ts';

/** Both fields are absent if the probe does not run. */
export interface HardwareReport {
  readonly diskWrites?: readonly DiskWrites[];
  /** Of the interface with the machine's address, within CARRIER_WINDOW_SECONDS. */
  readonly carrierLosses?: number;
}

export const CARRIER_WINDOW_SECONDS = 120;
/** Somebody who moves a cable causes one or two. */
export const FLAPPING_LOSSES = 3;

export const HARDWARE_METRICS = {
  state: 'quorate_disk_state',
  stalled: 'quorate_disk_stalled_seconds',
  latency: 'quorate_disk_write_seconds',
  carrierLosses: 'quorate_link_recent_carrier_losses',
  timestamp: 'quorate_probe_timestamp_seconds',
} as const;

/** For scripts. DISK_*: the values of quorate_disk_state. */
export const REPORT_CONSTANTS = {
  DISK_UNKNOWN: 0,
  DISK_OK: 1,
  DISK_FULL: 2,
  DISK_HUNG: 3,
  DISK_FAILING: 4,
  DISK_READ_ONLY: 5,
  DISK_FROZEN: 6,
  DISK_WAITING: 7,
  REPORT_STALE_SECONDS: 60,
} as const;

const STATES: Readonly<Record<number, DiskWrites['state']>> = {
  [REPORT_CONSTANTS.DISK_OK]: 'ok',
  [REPORT_CONSTANTS.DISK_FULL]: 'full',
  [REPORT_CONSTANTS.DISK_HUNG]: 'hung',
  [REPORT_CONSTANTS.DISK_FAILING]: 'failing',
  [REPORT_CONSTANTS.DISK_READ_ONLY]: 'read-only',
  [REPORT_CONSTANTS.DISK_FROZEN]: 'frozen',
  [REPORT_CONSTANTS.DISK_WAITING]: 'waiting',
};

const SAMPLE = /^(quorate_\w+|node_time_seconds)(?:\{path="([\w/.-]+)"\})? +([\d.e+-]+)$/gm;

/** Ignores all other lines, and a report that the probe has stopped updating. */
export function parseHardwareReport(text: string): HardwareReport {
  const samples = [...text.matchAll(SAMPLE)].map(([, name, path = '', value]) => ({
    name,
    path,
    value: Number(value),
  }));
  const read = (name: string, path = '') => samples.find((one) => one.name === name && one.path === path)?.value;
  const [now, reported] = [read('node_time_seconds'), read(HARDWARE_METRICS.timestamp)];
  if (now === undefined || reported === undefined || now - reported > REPORT_CONSTANTS.REPORT_STALE_SECONDS) return {};
  const diskWrites = samples.flatMap(({ name, path, value }): readonly DiskWrites[] => {
    const state = STATES[value];
    if (name !== HARDWARE_METRICS.state || state === undefined) return [];
    const inMs = (metric: string) => Math.round((read(metric, path) ?? 0) * 1000);
    return [{ path, state, stalledMs: inMs(HARDWARE_METRICS.stalled), latencyMs: inMs(HARDWARE_METRICS.latency) }];
  });
  return { ...(diskWrites.length > 0 && { diskWrites }), carrierLosses: read(HARDWARE_METRICS.carrierLosses) };
}
