// Where pictures come from: a live cluster, or a recording.
import type { Activity, ClusterState, Point, Update } from './picture.ts';

export interface ClusterStateSource {
  current(): ClusterState;
  /** The last quarter of an hour, the oldest first. */
  series(): readonly Point[];
  /** The oldest first. */
  activity(): readonly Activity[];
  /** The listener has to be quick. Returns a function that unsubscribes. */
  subscribe(listener: (update: Update) => void): () => void;
}

export interface Listeners {
  readonly subscribe: ClusterStateSource['subscribe'];
  tell(update: Update): void;
}

export function makeListeners(): Listeners {
  const listeners = new Set<(update: Update) => void>();
  return {
    subscribe: (listener) => {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
    tell: (update) => {
      for (const listener of [...listeners]) listener(update);
    },
  };
}
