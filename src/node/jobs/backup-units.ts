// The backup schedule: cron's fields as systemd's calendar, with a slot for each control plane.
import { type CronTimes, cronTimes } from '../../spec/settings/cron.ts';
import { timerUnit } from '../component.ts';
import { jobCommands } from '../facts/jobs.ts';
import { PROXY_PATH, SCRIPTS_DIR } from '../paths.ts';

export const BACKUP_PATH = `${SCRIPTS_DIR}/backup`;
/** `systemctl start` makes a backup now. */
export const BACKUP_SERVICE = 'quorate-backup.service';
export const BACKUP_TIMER = 'quorate-backup.timer';
/** 8 GiB take an hour to a bucket at 20 Mbit/s, and up to another hour to read from the slowest disk. */
export const BACKUP_DEADLINE_S = 7200;

const HOUR_S = 3600;
/** The control planes' slots are spread over this many seconds after the scheduled time. */
const MAX_SPREAD_S = 900;

/**
 * OnCalendar= values for a UTC schedule, for slot 0, 1 … of `slots`. Slots stay within the scheduled hour, because the
 * next hour may be on another day. Returns two expressions if both day of month and day of week are restricted: cron
 * fires on either.
 */
export function onCalendar(schedule: string, slot: number, slots: number): readonly string[] {
  const times = cronTimes(schedule);
  const leftS = HOUR_S - Math.max(...times.minutes) * 60;
  const shift = Math.floor((slot * Math.min(MAX_SPREAD_S, smallestGap(times.minutes) * 60, leftS)) / slots);
  const shifted = times.minutes.map((minute) => minute * 60 + shift);
  const minutes = list(
    shifted.map((second) => Math.floor(second / 60)),
    60,
  );
  const clock = `${list(times.hours, 24)}:${minutes}:${two(shift % 60)} UTC`;
  const months = list(times.months, 12);
  const byDate = `*-${months}-${list(times.days, 31)} ${clock}`;
  const weekdays = times.weekdays.map((day) => WEEKDAYS[day]).join(',');
  if (times.isEitherDay) return [byDate, `${weekdays} *-${months}-* ${clock}`];
  return [times.weekdays.length === WEEKDAYS.length ? byDate : `${weekdays} ${byDate}`];
}

const WEEKDAYS = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat'];

/** In minutes, wrapping around the hour. */
function smallestGap(minutes: CronTimes['minutes']): number {
  const gaps = minutes.map((minute, index) => (minutes[index + 1] ?? (minutes[0] ?? 0) + 60) - minute);
  return Math.min(...gaps);
}

/** `00,06,12`, or * for all. */
function list(values: readonly number[], all: number): string {
  const ordered = [...new Set(values)].sort((a, b) => a - b);
  return ordered.length === all ? '*' : ordered.map(two).join(',');
}

function two(value: number): string {
  return String(value).padStart(2, '0');
}

/**
 * ExecStopPost records the outcome, also after a timeout or a reboot. `hasProxy`: the bucket may be behind a proxy.
 */
export function backupUnit(hasProxy: boolean): string {
  return `[Unit]
Description=quorate: back the cluster up
Wants=network-online.target
After=network-online.target

[Service]
Type=oneshot
${hasProxy ? `EnvironmentFile=-${PROXY_PATH}\n` : ''}${jobCommands('backup', `${BACKUP_PATH} run`, `${BACKUP_PATH} await`)}
ExecStopPost=${BACKUP_PATH} record
TimeoutStartSec=${BACKUP_DEADLINE_S}
TimeoutStopSec=15
UMask=0077
# When memory runs out, a backup goes before the cluster.
OOMScoreAdjust=500
Nice=10
IOSchedulingPriority=7
`;
}

/** Missed backups are made after a reboot (Persistent). */
export function backupTimer(schedule: string, slot: number, slots: number): string {
  const calendar = onCalendar(schedule, slot, slots).map((expression) => `OnCalendar=${expression}`);
  return timerUnit('back the cluster up', [...calendar, 'Persistent=true', 'AccuracySec=1s']);
}
