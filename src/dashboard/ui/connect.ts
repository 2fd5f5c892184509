// The connection to the server: one event stream, and requests for the rest.

import type { RunSummary } from '../../change/records/run-report.ts';
import type { Point, Update } from '../monitor/picture.ts';
import { type ConnectionState, INITIAL_STATE, type LiveState, withUpdate } from './model/live.ts';

const RETRY_MS = 2000;
/** A new picture comes every five seconds. After this long without one, the server hangs or is out of reach. */
const UNRESPONSIVE_MS = 15_000;
/** Updates within this time are drawn together. A hidden tab has no frames, and its title must change too. */
const BATCH_MS = 16;

/** Throws an Error with the server's message. */
export async function get<T>(path: string): Promise<T> {
  const answer = await fetch(path, { headers: { accept: 'application/json' } });
  if (!answer.ok) throw new Error(await readErrorMessage(answer));
  return (await answer.json()) as T;
}

export async function readErrorMessage(answer: Response): Promise<string> {
  const text = await answer.text().catch(() => '');
  try {
    const { error } = JSON.parse(text) as { error: { message: string; hint?: string } };
    return error.hint === undefined ? error.message : `${error.message}; ${error.hint}`;
  } catch {
    return text.trim().slice(0, 300) || `the server returned HTTP ${answer.status}`;
  }
}

/**
 * Calls `onChange` after each batch of updates. Reconnects until the server no longer knows this page's session.
 * Returns a function that disconnects.
 */
export function connect(onChange: (live: LiveState) => void): () => void {
  let live = INITIAL_STATE;
  let batch: ReturnType<typeof setTimeout> | undefined;
  let stream: EventSource | undefined;
  let timer: ReturnType<typeof setTimeout> | undefined;

  const change = (next: LiveState) => {
    live = next;
    batch ??= setTimeout(() => {
      batch = undefined;
      onChange(live);
    }, BATCH_MS);
  };
  const setLink = (link: ConnectionState) => change({ ...live, link });
  const hear = ({ data }: MessageEvent<string>) => {
    const update = JSON.parse(data) as Update;
    // A new connection begins with the last picture, however old that is.
    const isNew = update.type === 'picture' && update.data.takenAtMs !== live.picture?.takenAtMs;
    change({ ...withUpdate(live, update), ...(isNew && { link: 'live', heardAtMs: Date.now() }) });
    if (isNew) watch(UNRESPONSIVE_MS);
  };
  const open = () => {
    stream?.close();
    // Activities that this page already has are not sent again.
    stream = new EventSource(`api/events?after=${live.activity.at(-1)?.t ?? 0}`);
    stream.onmessage = hear;
    stream.onerror = () => void lose();
    void catchUp(change, () => live);
    watch(UNRESPONSIVE_MS);
  };
  const watch = (ms: number) => {
    clearTimeout(timer);
    timer = setTimeout(() => {
      setLink('lost');
      open();
    }, ms);
  };
  const lose = async () => {
    stream?.close();
    setLink('lost');
    const answer = await fetch('api/picture', { signal: AbortSignal.timeout(UNRESPONSIVE_MS) }).catch(() => undefined);
    if (answer?.status === 401) {
      clearTimeout(timer);
      setLink('ended');
    } else watch(RETRY_MS);
  };
  open();
  return () => {
    clearTimeout(timer);
    clearTimeout(batch);
    stream?.close();
  };
}

/** Curves and runs from before this page was opened. */
async function catchUp(change: (live: LiveState) => void, current: () => LiveState): Promise<void> {
  const [points, runs] = await Promise.allSettled([get<Point[]>('api/series'), get<RunSummary[]>('api/runs')]);
  if (points.status === 'fulfilled') change(withUpdate(current(), { type: 'points', data: points.value }));
  const known = runs.status === 'fulfilled' ? runs.value : current().runs;
  change(withUpdate(current(), { type: 'runs', data: known ?? [] }));
}
