import { libraryCall, renderScript, scriptArgv } from '../node/scripts/script.ts';
import checkShutdownScript from './check-shutdown.sh';

/** The command that prints properties of a unit, with times for `parseTimestamp`. */
export function showUnit(unit: string, properties: readonly string[]): readonly string[] {
  return scriptArgv(libraryCall('systemd', 'systemd_show'), ['-p', properties.join(), unit]);
}

/** Finds `Fri 2026-11-20 19:27:45.123456 UTC` in a text, as milliseconds since the Unix epoch; 0 if there is none. */
export function parseTimestamp(text = ''): number {
  const match = /(\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d(?:\.\d+)?) UTC/.exec(text);
  return match ? Date.parse(`${match[1]}T${match[2]}Z`) : 0;
}

/**
 * A script that prints `it is shutting down` during a shutdown. At first, logind waits for the kubelet
 * (systemd-inhibit(1), --mode=delay) while init still reports `running`; at the end only init responds.
 */
export const SHUTDOWN_CHECK_SCRIPT: string = renderScript(checkShutdownScript);
