// Which machines are asked whether a drill can be had on them.

import { describe, expect, it, vi } from 'vitest';
import type { Context } from '../../../../src/core/context.ts';
import { faultNamed } from '../../../../src/drills/faults/index.ts';
import { skipReason } from '../../../../src/drills/planning/skip-reasons.ts';
import type { Target } from '../../../../src/drills/scenarios/scenario.ts';
import type { DrillTools } from '../../../../src/drills/tools.ts';
import { makeScenario } from '../../../helpers/drills/drill.ts';
import type { Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

vi.mock('../../../../src/drills/faults/index.ts', () => ({ faultNamed: vi.fn() }));

const spec = makeSpec();
const tools = { fleet: { spec, machines: spec.machines } } as unknown as DrillTools;
const observed = (...vipHolders: string[]) => ({ vipHolders }) as unknown as Seen;
const ctx = {} as Context;

/** The reason, of faults that no machine but `good` can have. */
function reasonFor(target: Target, good: readonly string[], named: readonly string[] = [], holders = ['cp1']) {
  vi.mocked(faultNamed).mockReturnValue({
    name: 'f',
    title: () => 'f',
    inject: async () => {},
    heal: async () => {},
    whyNot: async (_ctx, _tools, targets) => {
      const bad = targets.find(({ name }) => !good.includes(name));
      return bad === undefined ? undefined : `${bad.name}: no netem`;
    },
  });
  const scenario = makeScenario({ name: 's', faults: [{ fault: 'f', target, atMs: 0 }] });
  return skipReason(ctx, tools, observed(...holders), scenario, named);
}

describe('why a scenario cannot be run', () => {
  it('is asked of every machine that might be hit, not of those that a seed chooses', async () => {
    for (const bad of ['cp1', 'cp2', 'cp3']) {
      const good = ['cp1', 'cp2', 'cp3'].filter((name) => name !== bad);
      expect(await reasonFor({ pick: 'one', of: 'control-plane' }, good)).toBe(`${bad}: no netem`);
    }
    expect(await reasonFor({ pick: 'one', of: 'control-plane' }, ['cp1', 'cp2', 'cp3'])).toBeUndefined();
  });

  it('is asked of the named machine alone', async () => {
    expect(await reasonFor({ pick: 'one', of: 'control-plane' }, ['cp2'], ['cp2'])).toBeUndefined();
    expect(await reasonFor({ pick: 'one', of: 'control-plane' }, ['cp2'], ['cp3'])).toBe('cp3: no netem');
  });

  it('is a reason, not an error, when nobody has the role', async () => {
    expect(await reasonFor({ pick: 'vip-holder' }, [], [], [])).toBe(
      'the machine with the virtual IP: demo has no such machine now',
    );
  });
});
