import { PassThrough } from 'node:stream';
import { beforeAll, describe, expect, it } from 'vitest';
import type { Io } from '../../../src/cli/io.ts';
import { renderStatus } from '../../../src/cli/screens/status.ts';
import type { Session } from '../../../src/cli/session.ts';
import { showLiveStatus } from '../../../src/cli/watch.ts';
import { PLAIN_THEME } from '../../../src/core/terminal/theme.ts';
import type { ClusterState } from '../../../src/dashboard/monitor/picture.ts';
import { replay } from '../../helpers/dashboard/replay.ts';
import { STATES } from '../../helpers/dashboard/states.ts';
import { eventually } from '../../helpers/eventually.ts';
import { twoPictures } from '../../helpers/manual/pictures.ts';

let pictures: readonly [ClusterState, ClusterState];
beforeAll(async () => {
  pictures = await twoPictures();
});

/** A session whose output is kept. */
function sessionOf(output: 'json' | 'plain', isTTY: boolean, columns = 100, rows = 30) {
  const written: string[] = [];
  const stdin = Object.assign(new PassThrough(), { isTTY });
  const stream = { write: (text: string) => written.push(text), isTTY, columns, rows };
  const io: Io = { stdin, stdout: stream, stderr: stream, env: {} };
  return { written, stdin, session: { io, theme: PLAIN_THEME, options: { output } } as unknown as Session };
}

/** Shows the recorded pictures, the first one twice, while `act` has the keyboard. */
async function show(output: 'json' | 'plain', isTTY: boolean, act: (stdin: PassThrough, end: () => void) => void) {
  const { written, stdin, session } = sessionOf(output, isTTY);
  const source = replay({ pictures });
  const controller = new AbortController();
  const shown = showLiveStatus(session, source, controller.signal, renderStatus);
  await eventually(() => expect(written.length).toBeGreaterThan(isTTY ? 1 : 0));
  source.tell({ type: 'picture', data: { ...pictures[0], takenAtMs: pictures[0].takenAtMs + 1_000 } });
  source.next();
  act(stdin, () => controller.abort());
  await shown;
  return written;
}

describe('quorate status --watch', () => {
  it('with -o json writes one document per line after each change, and only then', async () => {
    const written = await show('json', false, (_stdin, end) => end());
    const documents = written.map((line) => JSON.parse(line) as ClusterState & { kind: string });
    expect(documents.map(({ kind, situations }) => [kind, situations.map(({ command }) => command)])).toEqual([
      ['Picture', []],
      ['Picture', ['quorate machine start cp1']],
    ]);
  });

  it('into a file writes whole snapshots, without any escape sequence', async () => {
    const written = await show('plain', false, (_stdin, end) => end());
    expect(written).toHaveLength(2);
    expect(written.join('')).not.toContain('\u001b');
    expect(written[1]).toContain(
      'To fix       control plane cp1 is down; the others are serving\n             to repair it: quorate machine start cp1',
    );
  });

  it('in a small window shows what is new, and cuts off machines', async () => {
    const { picture } = await STATES['one-down']();
    const activity = [{ t: picture.takenAtMs, run: 'drill', text: 'a fault is injected', level: 'info' as const }];
    const { written, stdin, session } = sessionOf('plain', true, 80, 24);
    const shown = showLiveStatus(
      session,
      replay({ pictures: [picture], activity }),
      new AbortController().signal,
      renderStatus,
    );
    stdin.write('q');
    await shown;
    const [, frame] = written;
    const news = ['survives no failure', 'quorate machine start cp1', 'QuorumToleranceZero', 'a fault is injected'];
    for (const text of news) expect(frame).toContain(text);
    expect(frame).toMatch(/q quits; \d+ more lines? in a taller window/);
  });

  it.each(['q', '\u0003'])('on a terminal draws in place until %j is typed, and restores the screen', async (key) => {
    const written = await show('plain', true, (stdin) => stdin.write(key));
    expect(written[0]).toBe('\u001b[?1049h\u001b[?25l');
    expect(written.at(-1)).toBe('\u001b[?25h\u001b[?1049l');
    // Never more lines than the window has: it would scroll.
    for (const frame of written.slice(1, -1)) expect(frame.split('\n').length).toBeLessThanOrEqual(30);
    expect(written.at(-2)).toContain('survives no failure');
  });
});
