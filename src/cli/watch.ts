// `quorate status --watch`: redraws in place on a terminal, and prints one snapshot per change elsewhere.

import { ownSequences } from '../core/terminal/escape.ts';
import { truncate } from '../core/terminal/style.ts';
import type { Theme } from '../core/terminal/theme.ts';
import type { ClusterState } from '../dashboard/monitor/picture.ts';
import type { ClusterStateSource } from '../dashboard/monitor/source.ts';
import { API_VERSION } from './command.ts';
import type { Io, OutStream } from './io.ts';
import type { renderStatus, StatusSection } from './screens/status.ts';
import type { Session } from './session.ts';

/**
 * Enters and leaves the alternate screen and hides the cursor (xterm's private modes 1049 and 25). The previous content
 * is restored afterwards.
 */
const ENTER = '\u001b[?1049h\u001b[?25l';
const LEAVE = '\u001b[?25h\u001b[?1049l';
/** To the upper left corner; clear to the end of the line; clear what is below. */
const HOME = '\u001b[H';
const CLEAR_LINE = '\u001b[K';
const CLEAR_BELOW = '\u001b[J';
const CTRL_C = '\u0003';
/** Most alerts shown, so that a small window still has room for the cluster status. */
const SHOWN_ALERTS = 4;
const SHOWN_ACTIVITIES = 4;

/** Shows a source until `signal` aborts, or q is typed. */
export async function showLiveStatus(
  session: Session,
  source: ClusterStateSource,
  signal: AbortSignal,
  render: typeof renderStatus,
): Promise<void> {
  const { io, options, theme } = session;
  if (options.output === 'json') return follow(source, signal, (picture) => writeJson(io.stdout, picture));
  if (io.stdout.isTTY !== true) {
    const show = (picture: ClusterState) => snapshot(picture, [alertSection(picture, theme)], theme, render);
    return follow(source, signal, (picture) => io.stdout.write(`${show(picture)}\n\n`));
  }
  const keys = readKeys(io);
  io.stdout.write(ownSequences(ENTER));
  try {
    const draw = () => io.stdout.write(screen(source, theme, io.stdout, render));
    await until(AbortSignal.any([signal, keys.quit]), source, draw);
  } finally {
    keys.end();
    io.stdout.write(ownSequences(LEAVE));
  }
}

/** Calls back now and on each change, ignoring numbers that change constantly. */
async function follow(
  source: ClusterStateSource,
  signal: AbortSignal,
  show: (picture: ClusterState) => void,
): Promise<void> {
  const { stateFingerprint: essence } = await import('../dashboard/monitor/compose.ts');
  let shown: string | undefined;
  await until(signal, source, () => {
    const picture = source.current();
    const now = essence(picture);
    if (now !== shown) show(picture);
    shown = now;
  });
}

function until(signal: AbortSignal, source: ClusterStateSource, show: () => void): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) return resolve();
    const end = source.subscribe(({ type }) => void (type === 'picture' || type === 'activity' ? show() : undefined));
    signal.addEventListener('abort', () => {
      end();
      resolve();
    });
    show();
  });
}

function writeJson(out: OutStream, picture: ClusterState): void {
  out.write(`${JSON.stringify({ apiVersion: API_VERSION, kind: 'Picture', ...picture })}\n`);
}

/** The whole status with its time. */
function snapshot(
  { takenAtMs, status, situations, assessment, headroom, outdated, settingsProblem }: ClusterState,
  news: readonly StatusSection[],
  theme: Theme,
  render: typeof renderStatus,
): string {
  return [
    theme.style.dim(`at ${clockTime(takenAtMs)}`),
    ...(outdated ? [theme.style.yellow(`not current: ${outdated}`)] : []),
    ...(settingsProblem ? [theme.style.yellow(`using the earlier settings: ${settingsProblem}`)] : []),
    render({ ...status, situations, assessment, headroom, news }, theme),
  ].join('\n');
}

/** Without monitoring, alerts are unknown. */
function alertSection({ alerts }: ClusterState, { style }: Theme, most = Number.POSITIVE_INFINITY): StatusSection {
  const title = 'Alerts';
  if (alerts === undefined) return { title, lines: [] };
  if (alerts.length === 0) return { title, lines: ['none'] };
  const lines = alerts.slice(0, most).map(({ name, state, severity, summary }) => {
    // Third-party alert rules must not control the terminal, so escape sequences lose their first character.
    const line = `${name} (${severity}, ${state}): ${summary}`.replace(/\p{Cc}/gu, ' ');
    return severity === 'critical' && state === 'firing' ? style.red(line) : style.yellow(line);
  });
  return { title, lines: alerts.length > most ? [...lines, `and ${alerts.length - most} more`] : lines };
}

/** 14:03:59, by this host's clock. */
function clockTime(ms: number): string {
  return new Date(ms).toTimeString().slice(0, 8);
}

/**
 * One frame, drawn over the previous one to avoid flicker. Lines that do not fit are cut at the bottom, and the footer
 * says so.
 */
function screen(
  source: ClusterStateSource,
  theme: Theme,
  { columns = 80, rows = 24 }: OutStream,
  render: typeof renderStatus,
): string {
  const { style, glyphs } = theme;
  const picture = source.current();
  const doing = source.activity().slice(-SHOWN_ACTIVITIES);
  const activity = { title: 'Activity', lines: doing.map(({ t, text }) => `${style.dim(clockTime(t))} ${text}`) };
  const news = [alertSection(picture, theme, SHOWN_ALERTS), activity];
  const lines = snapshot(picture, news, { ...theme, width: columns }, render).split('\n');
  const room = rows - 1;
  const hidden = lines.length - room;
  const shown = hidden <= 0 ? lines : lines.slice(0, room);
  const foot = style.dim(
    hidden <= 0 ? 'q quits' : `q quits; ${hidden} more ${hidden === 1 ? 'line' : 'lines'} in a taller window`,
  );
  const cut = [...shown, foot].map(
    (line) => `${truncate(line, columns - 1, glyphs.ellipsis)}${ownSequences(CLEAR_LINE)}`,
  );
  return `${ownSequences(HOME)}${cut.join('\n')}${ownSequences(CLEAR_BELOW)}`;
}

/** q and Ctrl-C, which a terminal in raw mode sends as a character. */
function readKeys({ stdin }: Io): { readonly quit: AbortSignal; end(): void } {
  const controller = new AbortController();
  const terminal = stdin as Io['stdin'] & { setRawMode?: (isRaw: boolean) => unknown };
  const onData = (data: Buffer | string) => {
    if (/^[qQ]/.test(String(data)) || String(data).includes(CTRL_C)) controller.abort();
  };
  if (stdin.isTTY !== true) return { quit: controller.signal, end: () => {} };
  terminal.setRawMode?.(true);
  stdin.on('data', onData);
  stdin.resume();
  return {
    quit: controller.signal,
    end: () => {
      stdin.off('data', onData);
      stdin.pause();
      terminal.setRawMode?.(false);
    },
  };
}
