import { EMPTY_VIEW, reduceView } from '../../core/terminal/progress/view.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import type { OutStream } from '../io.ts';
import { finishedLine } from './finished.ts';
import { renderFrame } from './frame.ts';
import { makeLiveRegion } from './live-region.ts';
import type { Renderer } from './renderer.ts';

const REDRAW_MS = 100;

/** For terminals: running steps are redrawn in place, finished ones stay above them. */
export function makePrettyRenderer(out: OutStream, theme: Theme, debug: boolean): Renderer {
  const region = makeLiveRegion(out);
  let view = EMPTY_VIEW;
  let timer: NodeJS.Timeout | undefined;
  // The window may have been resized.
  const current = (): Theme => ({ ...theme, width: out.columns ?? theme.width });
  const draw = () => region.draw(renderFrame(view, Date.now(), current(), out.rows));
  const stop = () => {
    clearInterval(timer);
    timer = undefined;
    region.clear();
  };
  // Restores the cursor even when the process crashes.
  const onExit = () => region.clear();
  process.once('exit', onExit);
  return {
    onEvent(event) {
      const line = finishedLine(event, view, current(), debug);
      view = reduceView(view, event);
      if (line !== undefined) region.print(line);
      const isBusy = view.phases.size + view.artifacts.size + view.conditions.size > 0 || view.drill !== undefined;
      if (!isBusy) return stop();
      // Redraw on a timer, not on every event: events come in bursts.
      timer ??= setInterval(draw, REDRAW_MS).unref();
    },
    print: (text) => region.print(text),
    pause: stop,
    close() {
      view = EMPTY_VIEW;
      stop();
      process.off('exit', onExit);
    },
  };
}
