// Frozen programs: which continue when they are healed, and which must not.
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { silentContext } from '../../../../src/core/context.ts';
import type { ActiveFault } from '../../../../src/drills/faults/fault.ts';
import { processSignal } from '../../../../src/drills/faults/process.ts';
import { type FaultsHere, faultsHere } from '../../../helpers/machines/faults-here.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const ctx = silentContext();
const spec = makeSpec();
const frozen: ActiveFault = {
  id: 'r-1',
  targets: spec.machines.slice(0, 1),
  options: { component: 'kubelet', signal: 'STOP' },
  watchdogSeconds: 90,
};

let here: FaultsHere;
beforeEach(async () => {
  here = faultsHere(spec);
  await processSignal.prepare?.(ctx, here.tools, frozen);
  await processSignal.inject(ctx, here.tools, frozen);
});
afterEach(() => here.remove());

const signals = () => here.did().flatMap((line) => /^systemctl kill --signal=(\w+) kubelet$/.exec(line)?.[1] ?? []);

describe('a frozen component', () => {
  it('continues when it is healed', async () => {
    await processSignal.heal(ctx, here.tools, frozen);
    expect(signals()).toEqual(['STOP', 'CONT']);
  });

  it.each(['the operator', 'the watchdog'])('is killed by %s after another one has replaced it', async (healer) => {
    await processSignal.run(ctx, here.tools, frozen, 'cp1', 'replace');
    if (healer === 'the operator') await processSignal.heal(ctx, here.tools, frozen);
    else here.watchdog(frozen.id);
    expect(signals()).toEqual(['STOP', 'KILL']);
  });

  it('cannot be replaced once it has continued', async () => {
    await processSignal.heal(ctx, here.tools, frozen);
    await expect(processSignal.run(ctx, here.tools, frozen, 'cp1', 'replace')).rejects.toThrow('already healed');
  });
});

it('a static pod is found by an argument that no other program of that name has', async () => {
  // The shell itself is the only process.
  const own = faultsHere(spec, 'pgrep() { [ "$2" = kube-scheduler ] && echo $$; }\n');
  const fault = { ...frozen, options: { component: 'kube-scheduler', signal: 'TERM' } };
  try {
    await processSignal.prepare?.(ctx, own.tools, fault);
    await expect(processSignal.inject(ctx, own.tools, fault)).rejects.toThrow('kube-scheduler is not running');
  } finally {
    own.remove();
  }
});
