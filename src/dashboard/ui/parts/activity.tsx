import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import type { Activity } from '../../monitor/picture.ts';

/** The messages of a run. Scrolls to the newest, unless the reader has scrolled up. */
export function ActivityLog({ activity }: { readonly activity: readonly Activity[] }) {
  const log = useRef<HTMLDivElement>(null);
  const isAtEnd = useRef(true);
  /** The size at which the log was last scrolled to its end. */
  const size = useRef('');
  const sizeNow = () => `${log.current?.clientWidth} ${log.current?.scrollHeight}`;
  const follow = () => {
    if (log.current && isAtEnd.current) log.current.scrollTop = log.current.scrollHeight;
    size.current = sizeNow();
  };
  const isEmpty = activity.length === 0;
  useLayoutEffect(follow, [activity]);
  useEffect(() => {
    const observer = new ResizeObserver(follow);
    if (log.current) observer.observe(log.current);
    return () => observer.disconnect();
  }, [isEmpty]);
  if (isEmpty) return null;
  const onScroll = () => {
    // A change of line wrapping moves the content too, although the reader has not scrolled.
    if (sizeNow() !== size.current) return follow();
    const { scrollTop = 0, clientHeight = 0, scrollHeight = 0 } = log.current ?? {};
    isAtEnd.current = scrollTop + clientHeight > scrollHeight - 20;
  };
  return (
    <section aria-labelledby="activity">
      <h2 id="activity">Activity</h2>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls has to be reached by keyboard. */}
      <div class="log" ref={log} onScroll={onScroll} role="log" aria-labelledby="activity" tabIndex={0}>
        {activity.map(({ t, text, level, run }, index) => (
          <p key={`${run} ${t} ${index}`} class={level}>
            <time dateTime={new Date(t).toISOString()}>{new Date(t).toTimeString().slice(0, 8)}</time>
            <span>{text}</span>
          </p>
        ))}
      </div>
    </section>
  );
}
