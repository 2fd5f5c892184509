// The connection to the server: one event stream, and requests for the rest.

import type { RunSummary } from '../../change/records/run-report.ts';
import type { Point, Update } from '../monitor/picture.ts';
import { type ConnectionState, INITIAL_STATE, type LiveState, withUpdate } from './model/live.ts';

const RETRY_MS = 2000;
/** Updates come every few seconds. After this long without an update, the connection may be dead. */
const UNRESPONSIVE_MS = 30_000;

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
 * Calls `onChange` at most once a frame. Reconnects until the server no longer knows this page's session. Returns a
 * function that disconnects.
 */
export function connect(onChange: (live: LiveState) => void): () => void {
  let live = INITIAL_STATE;
  let frame = 0;
  let stream: EventSource | undefined;
  let timer: ReturnType<typeof setTimeout> | undefined;

  const change = (next: LiveState) => {
    live = next;
    frame ||= requestAnimationFrame(() => {
      frame = 0;
      onChange(live);
    });
  };
  const setLink = (link: ConnectionState) => change({ ...live, link });
  const hear = ({ data }: MessageEvent<string>) => {
    change({ ...withUpdate(live, JSON.parse(data) as Update), link: 'live', heardAtMs: Date.now() });
    watch(UNRESPONSIVE_MS);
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
    timer = setTimeout(open, ms);
  };
  const lose = async () => {
    stream?.close();
    setLink('lost');
    const answer = await fetch('api/picture').catch(() => undefined);
    if (answer?.status === 401) {
      clearTimeout(timer);
      setLink('ended');
    } else watch(RETRY_MS);
  };
  open();
  return () => {
    clearTimeout(timer);
    cancelAnimationFrame(frame);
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
