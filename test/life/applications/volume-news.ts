import { kubectl } from '../../support/kubectl.ts';
import { print } from '../step.ts';
import { DATABASE } from './database.ts';
import { san } from './san.ts';

const EVERY_MS = 60_000;

/** While `work` lasts, prints each minute where the database's volume is, and the last events of its pod. */
export function withVolumeNews<T>(work: Promise<T>): Promise<T> {
  const timer = setInterval(() => printNews().catch((error: unknown) => print(String(error))), EVERY_MS);
  return work.finally(() => clearInterval(timer));
}

async function printNews(): Promise<void> {
  print(await san.describe(DATABASE));
  const events = await kubectl(['events', '--for', `pod/${DATABASE}-0`, '--no-headers', '--request-timeout=10s']);
  for (const line of events.split('\n').slice(-3)) print(line);
}
