// A device's "off" counts only if the device has lately reported "on" while its node was Ready. Pure.
import type { PowerReading, PowerSwitch } from './switching.ts';

export const TRUST_MS = 3_600_000;
/** The stored time is refreshed at most this often, to limit writes. */
const REFRESH_MS = TRUST_MS / 6;

/** When each device last reported "on", by device ID, in epoch milliseconds. */
export type LastSeenOn = Readonly<Record<string, number>>;

/** Trust does not age during the node's outage, because no check can renew it then. */
export function trustedSwitches(
  switches: readonly PowerSwitch[],
  seenOn: LastSeenOn,
  lastReadyMs: number,
): readonly PowerSwitch[] {
  return switches.filter(
    ({ deviceId }) => deviceId === undefined || lastReadyMs - (seenOn[deviceId] ?? -Infinity) < TRUST_MS,
  );
}

export interface DeviceCheck {
  readonly nowMs: number;
  /** What the devices of a Ready node report, by device ID. */
  readonly readings: ReadonlyMap<string, PowerReading>;
  /** The machine ran after the readings. Ready is no proof: a node stays Ready for a while without power. */
  readonly isAlive: boolean;
}

/** A wrong "off" ends the trust at once. A device that does not respond stays trusted until TRUST_MS is over. */
export function updateTrust(before: LastSeenOn, { nowMs, readings, isAlive }: DeviceCheck): LastSeenOn {
  const after: Record<string, number> = {};
  for (const [id, reading] of readings) {
    const seenMs = before[id];
    if (reading === 'off' && isAlive) continue;
    if (reading === 'on' && (seenMs === undefined || nowMs - seenMs >= REFRESH_MS)) after[id] = nowMs;
    else if (seenMs !== undefined) after[id] = seenMs;
  }
  return after;
}
