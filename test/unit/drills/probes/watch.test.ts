import type { ServerHttp2Stream } from 'node:http2';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { WatchRecord } from '../../../../src/drills/history/history.ts';
import { listAndWatch, watchRecorder } from '../../../../src/drills/probes/informer.ts';
import { eventually } from '../../../helpers/eventually.ts';
import { configMap, type H2Api, sendEvent, sendList, startH2Api } from './api-h2.ts';
import { memoryRecorder } from './recording.ts';

let api: H2Api | undefined;
// Pings and pauses go by a clock that only `soon` moves.
beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval'] }));
afterEach(async () => {
  vi.useRealTimers();
  await api?.close();
});

const soon = (check: () => void) => eventually(check, 50);

const isWatch = (path: string) => path.includes('watch=1');
const from = (path: string) => new URLSearchParams(path.split('?')[1]).get('resourceVersion');

/** Follows what `behave` serves; returns the records without their times. */
async function watching(behave: (stream: ServerHttp2Stream, path: string) => void) {
  const recorder = memoryRecorder();
  api = await startH2Api(behave);
  listAndWatch(api.link, '/maps', {}, watchRecorder(recorder));
  api.link.start();
  const seen = () =>
    (recorder.records as WatchRecord[]).map(({ event, key, value, revision, error }) =>
      [event, key, value, revision, event === 'ended' ? error : undefined]
        .filter((part) => part !== undefined)
        .join(' '),
    );
  return { seen, server: api };
}

describe('the watch', () => {
  it('lists, watches from there, and tells of registers and sets what has come', async () => {
    const { seen, server } = await watching((stream, path) => {
      if (!isWatch(path))
        return sendList(stream, 10, [configMap('set-1', 9, { a: '' }), configMap('r1', 8, { value: 'x' })]);
      stream.respond({ ':status': 200 });
      sendEvent(stream, 'MODIFIED', configMap('r1', 11, { value: 'y' }));
      sendEvent(stream, 'MODIFIED', configMap('set-1', 12, { a: '', b: '' }));
      sendEvent(stream, 'MODIFIED', configMap('corefile', 13));
      sendEvent(stream, 'ADDED', configMap('set-2', 14));
      sendEvent(stream, 'BOOKMARK', configMap('', 20));
      sendEvent(stream, 'DELETED', configMap('r1', 21));
    });
    await soon(() => expect(seen()).toHaveLength(7));
    expect(seen()).toEqual([
      'listed 10',
      'opened 10',
      'put r1 y 11',
      'put set-1 b 12',
      'bookmark 14',
      'bookmark 20',
      'delete r1 21',
    ]);
    expect(server.asked.map((path) => [isWatch(path), from(path)])).toEqual([
      [false, null],
      [true, '10'],
    ]);
    expect(server.asked[1]).toContain('allowWatchBookmarks=true');
  });

  it('reads events that come in pieces', async () => {
    const text = `${JSON.stringify({ type: 'MODIFIED', object: configMap('r1', 11, { value: 'ü' }) })}\n`;
    const { seen } = await watching((stream, path) => {
      if (!isWatch(path)) return sendList(stream, 10);
      stream.respond({ ':status': 200 });
      const bytes = Buffer.from(text);
      for (let at = 0; at < bytes.length; at += 40) setTimeout(() => stream.write(bytes.subarray(at, at + 40)), at / 4);
    });
    await soon(() => expect(seen()).toContain('put r1 ü 11'));
  });

  it('goes on from the last revision when its connection breaks, and when the server ends it', async () => {
    let watches = 0;
    const { seen, server } = await watching((stream, path) => {
      if (!isWatch(path)) return sendList(stream, 10);
      watches += 1;
      stream.respond({ ':status': 200 });
      sendEvent(stream, 'MODIFIED', configMap('r1', 10 + watches, { value: `v${watches}` }));
      if (watches === 2) stream.end();
    });
    await soon(() => expect(seen()).toContain('put r1 v1 11'));
    server.cut();
    await soon(() => expect(seen()).toContain('put r1 v3 13'));
    expect(server.asked.map(from)).toEqual([null, '10', '11', '12']);
    const events = seen().map((line) => line.split(' ')[0]);
    expect(events).toEqual(['listed', 'opened', 'put', 'ended', 'opened', 'put', 'ended', 'opened', 'put']);
  });

  it.each([
    [
      'by an event',
      (stream: ServerHttp2Stream) => {
        stream.respond({ ':status': 200 });
        sendEvent(stream, 'ERROR', { kind: 'Status', code: 410, message: 'too old resource version' });
      },
    ],
    [
      'by the status',
      (stream: ServerHttp2Stream) => {
        stream.respond({ ':status': 410 });
        stream.end('{}');
      },
    ],
  ])('lists anew when its revision is gone, told %s', async (_how, refuse) => {
    let lists = 0;
    const { seen, server } = await watching((stream, path) => {
      if (!isWatch(path)) {
        lists += 1;
        return sendList(stream, 10 * lists);
      }
      if (lists === 1) return refuse(stream);
      stream.respond({ ':status': 200 });
      sendEvent(stream, 'MODIFIED', configMap('r1', 21, { value: 'after' }));
    });
    await soon(() => expect(seen()).toContain('put r1 after 21'));
    expect(server.asked.map(from)).toEqual([null, '10', null, '20']);
    expect(seen().filter((line) => line.startsWith('listed'))).toEqual(['listed 10', 'listed 20']);
  });

  it('keeps its revision when a server refuses for another reason, and when lists fail', async () => {
    let questions = 0;
    const { seen, server } = await watching((stream, path) => {
      questions += 1;
      if (questions === 1 || questions === 3) {
        stream.respond({ ':status': 503 });
        return void stream.end('{}');
      }
      if (!isWatch(path)) return sendList(stream, 10);
      stream.respond({ ':status': 200 });
      sendEvent(stream, 'MODIFIED', configMap('r1', 11, { value: 'there' }));
    });
    await soon(() => expect(seen()).toContain('put r1 there 11'));
    expect(server.asked.map(from)).toEqual([null, null, '10', '10']);
  });

  it('notices a connection that has gone silent by its pings', async () => {
    const { seen, server } = await watching((stream, path) => {
      if (!isWatch(path)) return sendList(stream, 10);
      stream.respond({ ':status': 200 });
    });
    await soon(() => expect(seen()).toContain('opened 10'));
    server.freeze();
    await soon(() => expect(seen().filter((line) => line === 'opened 10')).toHaveLength(2));
    expect(seen()).toContain('ended no answer to pings');
  });
});
