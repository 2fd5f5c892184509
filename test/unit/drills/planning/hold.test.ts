import { describe, expect, it } from 'vitest';
import { scenarioNamed, withMinFaultDuration } from '../../../../src/drills/planning/select.ts';
import { SCENARIOS } from '../../../../src/drills/scenarios/index.ts';

const HOUR_MS = 3_600_000;
const held = SCENARIOS.map((scenario) => ({ scenario, longer: withMinFaultDuration(scenario, HOUR_MS) }));

describe('a drill that is held', () => {
  it('has a fault that stays for at least that long, and at most for longer', () => {
    const staying = held.filter(({ scenario }) => scenario.faults.some(({ forMs }) => forMs !== undefined));
    expect(staying.length).toBeGreaterThan(20);
    const short = staying.filter(({ longer }) => !longer.faults.some(({ forMs = 0 }) => forMs >= HOUR_MS));
    expect(short.map(({ scenario }) => scenario.name)).toEqual([]);
    const faults = held.flatMap(({ longer }) => longer.faults);
    expect(faults.filter(({ forMs = 0, atMostMs = forMs }) => atMostMs < forMs)).toEqual([]);
  });

  it('heals first what it healed first: one control plane returns before the others', () => {
    const [leader, others] = withMinFaultDuration(scenarioNamed(SCENARIOS, 'control-planes-one-back'), HOUR_MS).faults;
    expect(leader?.forMs).toBe(15_000);
    expect(others?.forMs).toBe(HOUR_MS);
  });

  it('leaves alone what heals itself, and what lasts longer anyway', () => {
    const selfHealing = (faults: readonly object[]) => faults.filter((fault) => !('forMs' in fault));
    for (const { scenario, longer } of held) expect(selfHealing(longer.faults)).toEqual(selfHealing(scenario.faults));
    expect(SCENARIOS.map((scenario) => withMinFaultDuration(scenario, 0))).toEqual(SCENARIOS);
  });
});
