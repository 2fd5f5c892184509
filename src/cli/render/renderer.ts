import type { QuorateEvent } from '../../core/events.ts';
import { makeTheme } from '../../core/terminal/theme.ts';
import type { Io } from '../io.ts';
import type { GlobalOptions } from '../options/global-options.ts';
import { makeJsonRenderer } from './json.ts';
import { makePlainRenderer } from './plain.ts';
import { makePrettyRenderer } from './pretty.ts';

/** Shows progress on standard error. */
export interface Renderer {
  onEvent(event: QuorateEvent): void;
  print(text: string): void;
  /** Stops drawing until the next event, for a question. */
  pause(): void;
  /** Restores the terminal. Safe to call twice. */
  close(): void;
}

/** `pretty` needs a terminal, and becomes `plain` without one. */
export function makeRenderer(io: Io, options: GlobalOptions): Renderer {
  const { output, debug, color } = options;
  if (output === 'json') return makeJsonRenderer(io.stderr, debug);
  const isTTY = io.stderr.isTTY === true;
  const theme = makeTheme({ isTTY, env: io.env, flag: color, columns: io.stderr.columns });
  if (output === 'pretty' && isTTY) return makePrettyRenderer(io.stderr, theme, debug);
  return makePlainRenderer(io.stderr, theme, debug);
}
