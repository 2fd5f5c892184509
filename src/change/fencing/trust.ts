// A device's "off" counts only if the device has lately reported "on" while its node was Ready. Pure.
import type { PowerReading, PowerSwitch } from './switching.ts';

export const TRUST_MS = 3_600_000;
/** A record that is younger is not written again. */
const REFRESH_MS = TRUST_MS / 6;

/** By device ID, in epoch milliseconds. */
export type SeenOn = Readonly<Record<string, number>>;

/** Trust does not age during the node's outage, because no check can renew it then. */
export function trustedSwitches(
  switches: readonly PowerSwitch[],
  seenOn: SeenOn,
  lastReadyMs: number,
): readonly PowerSwitch[] {
  return switches.filter(
    ({ deviceId }) => deviceId === undefined || lastReadyMs - (seenOn[deviceId] ?? -Infinity) < TRUST_MS,
  );
}

export interface DeviceCheck {
  readonly nowMs: number;
  /** Of a Ready node, by device ID. */
  readonly readings: ReadonlyMap<string, PowerReading>;
  /** The machine ran after the readings. Ready is no proof: a node stays Ready for a while without power. */
  readonly isAlive: boolean;
}

/** A wrong "off" ends the trust at once. A device that does not respond keeps it until it is too old. */
export function seenOnAfter(before: SeenOn, { nowMs, readings, isAlive }: DeviceCheck): SeenOn {
  const after: Record<string, number> = {};
  for (const [id, reading] of readings) {
    const seenMs = before[id];
    if (reading === 'off' && isAlive) continue;
    if (reading === 'on' && (seenMs === undefined || nowMs - seenMs >= REFRESH_MS)) after[id] = nowMs;
    else if (seenMs !== undefined) after[id] = seenMs;
  }
  return after;
}
