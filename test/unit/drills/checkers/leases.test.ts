import { describe, expect, it } from 'vitest';
import { CLOCK_TOLERANCE_MS, checkLeases, MAX_OBSERVATION_DELAY_MS } from '../../../../src/drills/checkers/leases.ts';
import { clockStep } from '../../../../src/drills/faults/clock.ts';
import type { StateRecord } from '../../../../src/drills/history/history.ts';
import { fault, header, history, lease } from '../../../helpers/drills/build.ts';

const check = (...records: readonly StateRecord[]) => checkLeases(history(header({ sharesClock: true }), ...records));
/** The same of machines with clocks of their own. */
const checkApart = (...records: readonly StateRecord[]) => checkLeases(history(...records));
/** cp2 takes the lease at `acquireMs`, and is seen 20 ms later. */
const cp2 = (acquireMs: number, change = {}) =>
  lease(acquireMs + 20, { holder: 'cp2', acquireMs, renewMs: acquireMs, transitions: 2, ...change });
const released = (t: number) => lease(t, { holder: '', durationSeconds: 1, acquireMs: t, renewMs: t, transitions: 1 });
const renewed = [lease(0, {}), lease(2000, {}), lease(4000, {})];

describe('a lease has one acting holder', () => {
  it.each([
    ['that renews it', renewed],
    ['and another one once its time is over', [...renewed, cp2(19_000)]],
    ['to the accuracy of its times', [...renewed, cp2(19_000 - CLOCK_TOLERANCE_MS)]],
    ['and another one after it was given up', [...renewed, released(5000), cp2(5300)]],
    [
      'that takes it back after giving it up',
      [...renewed, released(5000), lease(5300, { acquireMs: 5300, transitions: 2 })],
    ],
    ['each by itself', [lease(0, {}), lease(10, { holder: 'cp2' }, 'kube-controller-manager')]],
  ])('%s', (_name, records) => {
    expect(check(...records)).toMatchObject({ verdict: 'pass' });
  });
});

describe('a lease has more than one acting holder', () => {
  it.each([
    [
      'when another one takes it too early',
      [...renewed, cp2(18_000)],
      'cp2 acquired kube-scheduler 1000 ms before the lease of cp1 expired (seen at 18.020 s)',
    ],
    [
      'when transitions stay',
      [...renewed, cp2(19_000, { transitions: 1 })],
      'kube-scheduler went from cp1 to cp2 at 19.020 s, still at 1 transitions',
    ],
    [
      'when transitions fall',
      [...renewed, cp2(19_000, { transitions: 0 })],
      'transitions of kube-scheduler fell from 1 to 0 at 19.020 s',
    ],
    [
      'when a renewal goes back',
      [...renewed, lease(6000, { renewMs: 3000 })],
      'renewal of kube-scheduler went back by 1000 ms at 6.000 s',
    ],
  ])('%s', (_name, records, detail) => {
    expect(check(...records)).toMatchObject({
      verdict: 'fail',
      detail,
      anomaly: { excerpt: [expect.any(String), expect.any(String)] },
    });
  });
});

describe('the lease check is unknown', () => {
  it('when a holder between two others was not seen', () => {
    expect(check(...renewed, cp2(9000, { transitions: 3 }))).toMatchObject({
      verdict: 'unknown',
      counts: { untold: 1 },
    });
  });

  it('when the recorder was blind while the lease changed hands: the former holder may have given it up', () => {
    const late = { ...cp2(9000), t: 9000 + MAX_OBSERVATION_DELAY_MS + 1 };
    expect(check(...renewed, late)).toMatchObject({ verdict: 'unknown', counts: { untold: 1 } });
  });

  it('when it was taken too early by less than clocks of their own may differ', () => {
    expect(checkApart(...renewed, cp2(18_600))).toMatchObject({ verdict: 'unknown', counts: { untold: 1 } });
    expect(checkApart(...renewed, cp2(17_000))).toMatchObject({ verdict: 'fail' });
  });

  it('when no lease was seen', () => {
    expect(check()).toMatchObject({ verdict: 'unknown' });
  });
});

describe('once a clock was stepped', () => {
  const step = { ...fault(5000, 'injecting', ['cp1']), fault: clockStep.name };
  /** cp1 renews at `t`, and believes that it is ten minutes earlier. */
  const behind = (t: number) => lease(t, { renewMs: t - 600_000 });
  const checkStepped = (...records: readonly StateRecord[]) => checkLeases(history(...renewed, step, ...records));

  it('renewals may go back, and are said to prove nothing', () => {
    expect(checkStepped(behind(6000), lease(8000, {}))).toMatchObject({
      verdict: 'pass',
      detail:
        '1 lease, 0 handovers, none too early; a clock was changed at 5.000 s, so later times in a Lease prove nothing',
    });
    expect(checkStepped(lease(4500, { renewMs: 1000 }))).toMatchObject({ verdict: 'fail' });
  });

  it('an early handover is unknown', () => {
    expect(checkStepped(behind(6000), cp2(9000))).toMatchObject({ verdict: 'unknown', counts: { untold: 1 } });
    expect(checkStepped(released(6000), cp2(6300))).toMatchObject({ verdict: 'pass' });
  });

  it('transitions still have to rise', () => {
    expect(checkStepped(cp2(25_000, { transitions: 1 }))).toMatchObject({ verdict: 'fail' });
  });
});
