// A cluster has a thousand threads with short timers, and each timer interrupt is expensive in a virtual machine.
import { existsSync, writeFileSync } from 'node:fs';

const SLACK_FILE = '/proc/self/timerslack_ns';
/** Far below etcd's heartbeat of 100 ms. The kernel's default is 0.05 ms. */
const SLACK_NS = 4_000_000;

/** Lets Linux fire nearby timers together. Child processes inherit the setting, and so do the machines of a test. */
export function coalesceTimers(): void {
  if (existsSync(SLACK_FILE)) writeFileSync(SLACK_FILE, String(SLACK_NS));
}
