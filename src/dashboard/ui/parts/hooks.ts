import { Component, type ComponentType, createElement } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { connect, get } from '../connect.ts';
import { INITIAL_STATE, type LiveState } from '../model/live.ts';

export function useLive(): LiveState {
  const [live, setLive] = useState<LiveState>(INITIAL_STATE);
  useEffect(() => connect(setLive), []);
  return live;
}

/** Attach the ref to the element. A width of 0 is not known yet. */
export function useWidth() {
  const ref = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(0);
  useEffect(() => {
    if (!ref.current) return;
    const observer = new ResizeObserver(([entry]) => setWidth(Math.floor(entry?.contentRect.width ?? 0)));
    observer.observe(ref.current);
    return () => observer.disconnect();
  }, []);
  return [ref, width] as const;
}

/** Changes every second. */
export function useNow(): number {
  const [now, setNow] = useState(Date.now);
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 1000);
    return () => clearInterval(timer);
  }, []);
  return now;
}

export interface FetchState<T> {
  readonly data?: T;
  readonly error?: string;
}

/** Loads again when `version` changes, and keeps the old data until then. */
export function useFetch<T>(path: string | undefined, version: unknown = 0): FetchState<T> {
  const [loaded, setLoaded] = useState<FetchState<T>>({});
  useEffect(() => {
    if (path === undefined) return;
    let isWanted = true;
    get<T>(path).then(
      (data) => isWanted && setLoaded({ data }),
      (error: Error) => isWanted && setLoaded((before) => ({ ...before, error: error.message })),
    );
    return () => {
      isWanted = false;
    };
  }, [path, version]);
  return loaded;
}

/** Polls while the ref's element is on screen. Stops when the response is null. */
export function usePolled<T>(path: string, everyMs: number) {
  const ref = useRef<HTMLDivElement>(null);
  const [isSeen, setSeen] = useState(false);
  const [turn, setTurn] = useState(0);
  const loaded = useFetch<T | null>(isSeen ? path : undefined, turn);
  useEffect(() => {
    if (!ref.current) return;
    const observer = new IntersectionObserver(([entry]) => setSeen(entry?.isIntersecting === true), {
      rootMargin: '300px',
    });
    observer.observe(ref.current);
    return () => observer.disconnect();
  }, []);
  const isOver = loaded.data === null;
  useEffect(() => {
    if (!isSeen || isOver) return;
    // Browsers only throttle timers in hidden tabs, so skip polling explicitly.
    const timer = setInterval(() => document.hidden || setTurn((before) => before + 1), everyMs);
    return () => clearInterval(timer);
  }, [isSeen, isOver, everyMs]);
  return [ref, loaded] as const;
}

/** Re-renders a component only if a prop has changed. There can be 500 tiles. */
export function memo<P extends object>(Inner: ComponentType<P>): ComponentType<P> {
  return class extends Component<P> {
    override shouldComponentUpdate(next: Readonly<P>): boolean {
      const [before, after] = [this.props as Record<string, unknown>, next as Record<string, unknown>];
      return Object.keys({ ...before, ...after }).some((key) => before[key] !== after[key]);
    }
    override render() {
      return createElement(Inner, this.props as P);
    }
  };
}
