// Recorded states instead of a cluster: for tests, screenshots, and previews of the page.
import type { Activity, ClusterState, Point, Update } from '../../../src/dashboard/monitor/picture.ts';
import { type ClusterStateSource, makeListeners } from '../../../src/dashboard/monitor/source.ts';

/** What is replayed. */
export interface Recording {
  /** At least one; the first is there from the beginning. */
  readonly pictures: readonly [ClusterState, ...ClusterState[]];
  readonly points?: readonly Point[];
  readonly activity?: readonly Activity[];
}

/** Recorded cluster states, which the caller steps through. */
export interface Replay extends ClusterStateSource {
  /** Shows the next picture, and wraps around after the last. */
  next(): void;
  /** Emits any other update: points, activity, runs, or a picture that was not recorded. */
  tell(update: Update): void;
}

/** A source of recorded states that advances only on request. */
export function replay({ pictures, points = [], activity = [] }: Recording): Replay {
  const { subscribe, tell } = makeListeners();
  let [current] = pictures;
  let position = 0;
  let series = points;
  let activities = activity;
  const show = (update: Update) => {
    if (update.type === 'picture') current = update.data;
    if (update.type === 'points') series = [...series, ...update.data];
    if (update.type === 'activity') activities = [...activities, update.data];
    tell(update);
  };
  return {
    current: () => current,
    series: () => series,
    activity: () => activities,
    subscribe,
    tell: show,
    next: () => {
      position = (position + 1) % pictures.length;
      show({ type: 'picture', data: pictures[position] ?? current });
    },
  };
}
