import { setTimeout } from 'node:timers/promises';

/** Switches hosts on again when they go off, as their firmware would, until `done` is settled. */
export async function asFirmware(done: Promise<unknown>, switchOn: () => readonly Promise<unknown>[]): Promise<void> {
  const settled = Promise.allSettled([done]).then(() => true);
  // One may go off in the middle of being looked at.
  while (!(await Promise.race([settled, setTimeout(1000, false)]))) await Promise.allSettled(switchOn());
}
