import { beforeAll, describe, expect, it } from 'vitest';
import type { ClusterState } from '../../../src/dashboard/monitor/picture.ts';
import { negotiateEncoding } from '../../../src/dashboard/server/assets.ts';
import { Outbox } from '../../../src/dashboard/server/event-stream.ts';
import { twoPictures } from '../../helpers/manual/pictures.ts';

let pictures: readonly [ClusterState, ClusterState];
beforeAll(async () => {
  pictures = await twoPictures();
});

describe('what a slow browser gets', () => {
  it('is the newest picture, and all points and activities', () => {
    const outbox = new Outbox();
    const point = (t: number) => ({ t, series: 'api-latency', values: { endpoint: t } }) as const;
    outbox.add({ type: 'picture', data: pictures[0] });
    outbox.add({ type: 'points', data: [point(1)] });
    outbox.add({ type: 'picture', data: pictures[1] });
    outbox.add({ type: 'points', data: [point(2)] });
    expect(outbox.take()).toEqual([
      { type: 'picture', data: pictures[1] },
      { type: 'points', data: [point(1), point(2)] },
    ]);
    expect(outbox.take()).toEqual([]);
  });

  it('comes as soon as there is something', async () => {
    const outbox = new Outbox();
    const waiting = outbox.wait(60_000);
    outbox.add({ type: 'runs', data: [] });
    await waiting;
    expect(outbox.take()).toEqual([{ type: 'runs', data: [] }]);
  });
});

describe('the coding of a file', () => {
  it.each([
    ['gzip, deflate, br, zstd', 'br'],
    ['gzip;q=1.0', 'gzip'],
    ['', 'identity'],
    ['bread', 'identity'],
  ])('for "%s" is %s', (accepted, coding) => {
    expect(negotiateEncoding(accepted)).toBe(coding);
  });
});
