import { describe, expect, it } from 'vitest';
import { makePlan } from '../../../src/change/engine/plan.ts';
import { PHASES } from '../../../src/change/up/phases.ts';
import { diagnoseConnectivity } from '../../../src/cluster/health/network/paths.ts';
import { clocksOf, hostClockProblem } from '../../../src/cluster/machines/clocks.ts';
import { waitFor } from '../../../src/core/time/wait.ts';
import type { MachineFacts } from '../../../src/node/facts/facts.ts';
import { recordingContext } from '../../helpers/context.ts';
import { healthyCluster, type Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';

const spec = makeSpec();
const healthy = await healthyCluster(spec);

function withFacts(change: (name: string) => Partial<MachineFacts>): Seen {
  const machines = Object.values(healthy.machines).map((one) => [
    one.name,
    { ...one, facts: { ...one.facts, ...change(one.name) } },
  ]);
  return { ...healthy, machines: Object.fromEntries(machines) };
}

describe('clocks', () => {
  const skewed = (...skews: number[]) =>
    withFacts((name) => ({
      clockSkewMs: skews[spec.machines.findIndex((one) => one.name === name)] ?? skews[0],
      clockSlackMs: 2_000,
    }));
  const off = (observed: Seen) =>
    clocksOf(observed).skews.flatMap(({ name, skewMs }) => (Math.abs(skewMs) > 500 ? name : []));

  it('blame this host if the machines agree with each other', () => {
    const observed = skewed(-7_198_040, -7_198_679, -7_197_470, -7_199_387);
    expect([hostClockProblem(observed), off(observed)]).toEqual([
      expect.stringMatching(/120 min ahead of all machines/),
      [],
    ]);
  });

  it('blame the one machine that differs, whether this host is right or not', () => {
    expect([hostClockProblem(skewed(0, 9_000)), off(skewed(0, 9_000))]).toEqual([undefined, ['cp2']]);
    expect([hostClockProblem(skewed(60_000, 0)), off(skewed(60_000, 0))]).toEqual([
      expect.stringMatching(/behind most/),
      ['cp2'],
    ]);
  });

  it('stop a plan that issues certificates, and no other', () => {
    expect(makePlan(spec, skewed(-7_200_000), PHASES)).toEqual([]);
    expect(() => makePlan({ ...spec, certSANs: ['new.test'] }, skewed(-7_200_000), PHASES)).toThrow(
      'cannot issue certificates',
    );
    expect(makePlan({ ...spec, certSANs: ['new.test'] }, skewed(-60_000), PHASES)).not.toEqual([]);
  });
});

describe('a node without routes', () => {
  const isolated = (cause: 'entry' | 'size') => ({
    machine: 'w1',
    unanswered: [{ from: 'w1', to: 'cp1', what: 'tunnel', answer: 'silent', cause, at: 'w1' } as const],
  });
  const startedAgo = (ms: number) =>
    withFacts(() => ({
      units: {
        'kubelet.service': { active: true, enabled: true, state: 'active', activeSinceMs: healthy.takenAtMs - ms },
      },
    }));

  it('is starting after a boot, and broken later', () => {
    expect(diagnoseConnectivity(spec, startedAgo(5_000), isolated('entry'))).toMatchObject({
      why: 'w1 is starting',
      command: 'quorate health --wait',
    });
    expect(diagnoseConnectivity(spec, startedAgo(600_000), isolated('entry')).command).toContain('delete pod');
  });

  it("is shown with each node's MTU if large packets are lost", () => {
    const observed = withFacts((name) => ({ mtu: name === 'w1' ? 1400 : 1500 }));
    expect(diagnoseConnectivity(spec, observed, isolated('size')).why).toMatch(/MTU 1500 on cp1.*; 1400 on w1/);
  });
});

it('a wait that succeeds reports no failure of a wait inside it', async () => {
  const ctx = recordingContext();
  let attempts = 0;
  await waitFor(ctx, { condition: 'outer', deadlineMs: 600_000, intervalMs: 1 }, async () => {
    await waitFor(ctx, { condition: 'inner', deadlineMs: 0 }, async () => attempts++ > 0 || 'not yet');
    return true;
  });
  expect([attempts, JSON.stringify(ctx.events).includes('"failed"')]).toEqual([2, false]);
});
