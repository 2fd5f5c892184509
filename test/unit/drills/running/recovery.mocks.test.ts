import { describe, expect, it, vi } from 'vitest';
import { awaitHealthy } from '../../../../src/cluster/health/await-healthy.ts';
import { sleep } from '../../../../src/core/time/wait.ts';
import type { HistoryRecord, StateRecord } from '../../../../src/drills/history/history.ts';
import type { FileRecorder } from '../../../../src/drills/history/recorder.ts';
import { awaitRecovery, stillJudged } from '../../../../src/drills/running/recovery.ts';
import { createLiveHistory } from '../../../../src/drills/running/watching.ts';
import { apiOutageDuringFault, NO_WRITES, noChanges, outage } from '../../../../src/drills/scenarios/common.ts';
import type { Expectation } from '../../../../src/drills/scenarios/scenario.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { fault, header, history, series, state } from '../../../helpers/drills/build.ts';
import { makeScenario } from '../../../helpers/drills/drill.ts';

vi.mock('../../../../src/cluster/health/await-healthy.ts', () => ({ awaitHealthy: vi.fn() }));
vi.mock('../../../../src/cluster/observe/observe.ts', () => ({ observe: vi.fn() }));
vi.mock('../../../../src/core/time/wait.ts', async (original) => ({ ...(await original<object>()), sleep: vi.fn() }));

describe('probes that keep their rate during the recovery', () => {
  const start = header({ series: [{ ...series('etcd-write-cp1'), machine: 'cp1' }] });
  const injected = [fault(1, 'injecting'), fault(2, 'injected')];
  const healed = [...injected, fault(3, 'healing'), fault(4, 'healed')];
  const kept = (faults: readonly HistoryRecord[], ...expects: readonly Expectation[]) =>
    stillJudged(history(start, ...faults), makeScenario({ name: 's', expects }));

  it('are those with a limit that covers the recovery', () => {
    expect(kept(healed, ...apiOutageDuringFault(1, 1, ''), ...NO_WRITES)).toEqual(['api-write-new']);
    expect(kept(healed, outage('etcd-write-*', 1, ''))).toEqual(['etcd-write-cp1']);
    expect(kept(healed, ...noChanges('etcd-leader'))).toEqual(['etcd-leader']);
  });

  it('include those with a limit for a fault that heals itself, because its end is unknown', () => {
    expect(kept(injected, ...NO_WRITES)).toEqual(['api-write-new', 'api-write-reused', 'etcd-write-cp1']);
  });
});

it.each<[string, readonly StateRecord[], number]>([
  [
    'when the last backend is up',
    [state(0, 'backend', 'lb1/cp1', 'down'), state(4_000, 'backend', 'lb1/cp1', 'up')],
    4_000,
  ],
  ['when the last node is Ready', [state(0, 'node', 'cp1', 'Unknown'), state(1_000, 'node', 'cp1', 'Ready')], 1_000],
  ['after 15 s if a probe never recovers', [state(0, 'node', 'cp1', 'Unknown')], 15_000],
  ['at once if the node is not in cluster.yaml', [state(0, 'node', 'guest', 'Unknown')], 0],
])('checks the health %s', async (_when, states, expectedMs) => {
  let now = 0;
  const subscribe = vi.fn<FileRecorder['subscribe']>();
  const live = createLiveHistory({ now: () => now, subscribe } as unknown as FileRecorder);
  const advance = async (ms: number) => {
    now += ms;
    for (const record of states.filter(({ t }) => t <= now)) subscribe.mock.calls[0]?.[0](record);
  };
  vi.mocked(sleep).mockImplementation(advance);
  vi.mocked(awaitHealthy).mockClear();
  await advance(0);
  await awaitRecovery(recordingContext(), { machines: [{ name: 'cp1' }] } as unknown as Fleet, live);
  expect(awaitHealthy).toHaveBeenCalledOnce();
  expect(now).toBe(expectedMs);
});
