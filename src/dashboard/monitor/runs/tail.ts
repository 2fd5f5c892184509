import { open } from 'node:fs/promises';
import type { QuorateEvent } from '../../../core/events.ts';

/** Bytes read from a journal at a time. */
const CHUNK = 256 * 1024;

/** Tails a journal: each call returns the events since the previous call. A missing file has no events. */
export function tailJournal(path: string): () => Promise<readonly QuorateEvent[]> {
  let position = 0;
  let rest = Buffer.alloc(0);
  return async () => {
    await using file = await open(path).catch(() => undefined);
    if (file === undefined) return [];
    const events: QuorateEvent[] = [];
    for (;;) {
      const { bytesRead, buffer } = await file.read(Buffer.alloc(CHUNK), 0, CHUNK, position);
      if (bytesRead === 0) return events;
      position += bytesRead;
      // Bytes, not text: a character may be cut in two.
      const content = Buffer.concat([rest, buffer.subarray(0, bytesRead)]);
      const end = content.lastIndexOf(0x0a) + 1;
      rest = content.subarray(end);
      events.push(...content.subarray(0, end).toString().split('\n').flatMap(parseEvent));
    }
  };
}

function parseEvent(line: string): QuorateEvent[] {
  try {
    const event = JSON.parse(line) as QuorateEvent;
    return typeof event.code === 'string' ? [event] : [];
  } catch {
    return [];
  }
}
