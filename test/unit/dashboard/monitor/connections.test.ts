// Connections are read only while a page asks for them.
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { Hubble } from '../../../../src/cluster/cilium/hubble/hubble.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import { connectionWatch } from '../../../../src/dashboard/monitor/connections.ts';

beforeEach(() => void vi.useFakeTimers({ now: Date.parse('2026-12-20T22:10:30Z') }));
afterEach(() => void vi.useRealTimers());

const FLOW = {
  verdict: 'DROPPED',
  drop_reason_desc: 'POLICY_DENIED',
  traffic_direction: 'INGRESS',
  IP: { source: '198.51.100.7', destination: '10.42.0.9' },
  l4: { TCP: { destination_port: 80 } },
  destination: { namespace: 'shop', pod_name: 'web-0' },
};

/** A node that is followed until its signal aborts. */
function oneNode() {
  const open = new Set<AbortSignal>();
  let runs = 0;
  const hubble: Hubble = {
    client: () => Promise.reject(new QuorateError('API_UNREACHABLE', 'no API server is ready')),
    agents: async () => [{ node: 'w1', pod: 'cilium-1' }],
    run: async ({ signal }, _agent, words, { onOutput }) => {
      if (words.includes('--print-raw-filters')) return;
      runs += 1;
      open.add(signal);
      onOutput(Buffer.from(`${JSON.stringify({ flow: FLOW, node_name: 'w1', time: '2026-12-20T22:10:20Z' })}\n`));
      await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
      open.delete(signal);
    },
  };
  return { hubble, open, runs: () => runs };
}

describe('blocked connections on the dashboard', () => {
  it('are read from the first request until 30 s after the last request', async () => {
    const { hubble, open, runs } = oneNode();
    const watch = connectionWatch(silentContext(), hubble);
    await vi.advanceTimersByTimeAsync(60_000);
    expect(runs()).toBe(0);
    expect(watch.latest()).toEqual({ isReady: false, blocked: [], others: 0, silent: [] });
    await vi.advanceTimersByTimeAsync(5_000);
    expect(watch.latest()).toMatchObject({
      isReady: true,
      blocked: [{ from: '198.51.100.7', to: 'shop/web-0', port: '80/TCP' }],
    });
    await vi.advanceTimersByTimeAsync(25_000);
    expect(open.size).toBe(1);
    watch.latest();
    await vi.advanceTimersByTimeAsync(31_000);
    expect({ open: open.size, runs: runs() }).toEqual({ open: 0, runs: 1 });
    watch.latest();
    await vi.advanceTimersByTimeAsync(1_000);
    expect(runs()).toBe(2);
    watch.close();
    await vi.advanceTimersByTimeAsync(1);
    expect(open.size).toBe(0);
  });

  it('name a node once it has been away for some seconds, and no longer when it is back', async () => {
    const { hubble } = oneNode();
    let isDown = true;
    const run: Hubble['run'] = (ctx, agent, words, options) => {
      if (isDown && !words.includes('--print-raw-filters'))
        return Promise.reject(
          new QuorateError('KUBE_FAILED', 'run hubble: no route', { data: { reason: 'no route' } }),
        );
      options.onStart?.();
      return hubble.run(ctx, agent, words, options);
    };
    const watch = connectionWatch(silentContext(), { ...hubble, run });
    const unreachableAfter = async (ms: number) => {
      watch.latest();
      await vi.advanceTimersByTimeAsync(ms);
      return watch.latest().silent;
    };
    expect(await unreachableAfter(6_000)).toEqual([]);
    expect(await unreachableAfter(6_000)).toEqual([{ node: 'w1', reason: 'no route' }]);
    isDown = false;
    expect(await unreachableAfter(12_000)).toEqual([]);
    watch.close();
  });

  it('say why they cannot be read, until they can', async () => {
    const { hubble } = oneNode();
    let isDown = true;
    const agents = () =>
      isDown ? Promise.reject(new QuorateError('API_UNREACHABLE', 'no API server is ready')) : hubble.agents();
    const watch = connectionWatch(silentContext(), { ...hubble, agents });
    watch.latest();
    await vi.advanceTimersByTimeAsync(5_000);
    expect(watch.latest().problem).toBe('no API server is ready');
    isDown = false;
    for (let question = 0; question < 3; question += 1) {
      watch.latest();
      await vi.advanceTimersByTimeAsync(5_000);
    }
    expect(watch.latest()).not.toHaveProperty('problem');
    watch.close();
  });
});
