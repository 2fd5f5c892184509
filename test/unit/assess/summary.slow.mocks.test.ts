// The verdict that `status` and the dashboard show next to the quorum.

import { afterEach, describe, expect, it, vi } from 'vitest';
import { assess } from '../../../src/assess/model/index.ts';
import { API_DOWN, assessBeside, summarize, TOO_LARGE } from '../../../src/assess/summary.ts';
import { renderStatus } from '../../../src/cli/screens/status.ts';
import { connectKube } from '../../../src/cluster/kube/connect.ts';
import { EMPTY_OBSERVATION } from '../../../src/cluster/observed.ts';
import { statusReport } from '../../../src/cluster/status/status.ts';
import { PLAIN_THEME } from '../../../src/core/terminal/theme.ts';
import { watchAssessment } from '../../../src/dashboard/monitor/assessment.ts';
import type { Fleet } from '../../../src/machines/fleet.ts';
import { type FakeApi, startApi } from '../../helpers/api/kube-server.ts';
import { largeCluster } from '../../helpers/assess/large-cluster.ts';
import { threeZones } from '../../helpers/assess/recordings.ts';
import { smallApi } from '../../helpers/assess/small-api.ts';
import { recordingContext } from '../../helpers/context.ts';
import { healthyCluster, type Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';

vi.mock('../../../src/cluster/kube/connect.ts', () => ({ connectKube: vi.fn() }));

const ctx = recordingContext();
const spec = makeSpec();
const fleet = { spec } as Fleet;
const healthy = await healthyCluster(spec);
const LIMITS = { objects: 100, extraMs: 600_000 };

let api: FakeApi | undefined;
afterEach(async () => {
  vi.useRealTimers();
  await api?.close();
  api = undefined;
});

async function serve(lists?: Parameters<typeof smallApi>[0]): Promise<void> {
  api = await startApi(ctx, smallApi(lists));
  vi.mocked(connectKube).mockResolvedValue(api.kube);
}

const beside = (observed: Seen = healthy, limits = LIMITS) =>
  assessBeside(ctx, fleet, Promise.resolve(observed), limits);

describe('the summary', () => {
  it('counts as quorate assess does, and names what stays down first', async () => {
    const { recording } = threeZones().app('web', ['w1']).app('db', ['w2'], { kind: 'StatefulSet' });
    expect(await summarize(ctx, recording)).toMatchObject({
      verdict: 'at-risk',
      text: '4 of 9 single failures take something down: shop/db and shop/web',
      losses: assess(recording).losses,
    });
  });

  it('says survives only if every kind was seen', async () => {
    const cluster = threeZones().app('web', ['w1', 'w2']);
    expect(await summarize(ctx, cluster.recording)).toMatchObject({ verdict: 'survives' });
    expect(await summarize(ctx, cluster.forbid('webhooks').recording)).toEqual({
      verdict: 'unknown',
      text: expect.stringContaining('webhooks were not seen'),
    });
  });

  it('gives status the command for workloads that can be spread', async () => {
    const cluster = threeZones().app('web', ['w1', 'w1']).app('db', ['w2', 'w2'], { kind: 'StatefulSet' });
    const assessment = await summarize(ctx, cluster.recording);
    expect(renderStatus({ ...statusReport(spec, healthy), assessment }, PLAIN_THEME)).toContain(
      'crowded on one node or zone: Deployment shop/web; run: quorate up --rebalance',
    );
  });

  it('keeps control characters from the terminal', async () => {
    const { text } = await summarize(ctx, threeZones().app('web\u001b[2J', ['w1']).recording);
    expect(text).toContain('web\\u{1b}[2J');
  });

  it('lets other work run between the failures of 500 nodes, and stops when it is told to', async () => {
    const stop = new AbortController();
    const summary = summarize({ signal: stop.signal }, largeCluster(500));
    setImmediate(() => stop.abort());
    await expect(summary).rejects.toMatchObject({ code: 'ABORTED' });
  });
});

describe('beside an observation', () => {
  it('is shown below the quorum', async () => {
    await serve();
    const lines = renderStatus({ ...statusReport(spec, healthy), assessment: await beside() }, PLAIN_THEME).split('\n');
    expect(lines.slice(1, 3)).toEqual([
      expect.stringMatching(/^Quorum /),
      'Workloads    1 of 2 single failures takes something down: shop/web; run: quorate assess',
    ]);
  });

  it('does not wait for an API that hangs, or that the observation did not reach', async () => {
    vi.mocked(connectKube).mockReturnValue(new Promise(() => {}));
    expect(await beside(EMPTY_OBSERVATION)).toEqual(API_DOWN);
    expect(await beside(healthy, { ...LIMITS, extraMs: 1 })).toEqual({
      verdict: 'unknown',
      text: 'Unknown: the assessment did not finish in time',
    });
    expect(vi.mocked(connectKube).mock.lastCall?.[0].signal.aborted).toBe(true);
  });

  it('is unknown after any error', async () => {
    vi.mocked(connectKube).mockRejectedValue(new TypeError('broken\nat line 1'));
    expect(await beside()).toEqual({ verdict: 'unknown', text: 'Unknown: broken' });
    await serve({ pods: 500 });
    expect(await beside()).toMatchObject({ verdict: 'unknown', text: expect.stringContaining('Pods were not seen') });
  });

  it('gives up on a cluster with too many objects', async () => {
    await serve();
    expect(await beside(healthy, { ...LIMITS, objects: 3 })).toEqual(TOO_LARGE);
  });
});

it('the dashboard assesses again after a pause of 30 times as long as that took', async () => {
  await serve();
  vi.useFakeTimers({ toFake: ['Date'] });
  const pass = (ms: number) => vi.setSystemTime(Date.now() + ms);
  let onChange = () => {};
  const changed = new Promise<void>((resolve) => {
    onChange = resolve;
  });
  const connections = vi.mocked(connectKube).mockClear().mock;
  const watch = watchAssessment(ctx, onChange);
  watch.ask({ fleet, observed: healthy });
  watch.ask({ fleet, observed: healthy });
  expect(watch.latest().verdict).toBe('unknown');
  pass(2_000);
  await changed;
  expect(watch.latest().verdict).toBe('at-risk');
  pass(59_000);
  watch.ask({ fleet, observed: healthy });
  expect(connections.calls).toHaveLength(1);
  pass(2_000);
  watch.ask({ fleet, observed: healthy });
  expect(connections.calls).toHaveLength(2);
});
