// Undoes faults: on schedule, when a drill ends, and from the journal after a crash.

import type { OutstandingFault } from '../../cluster/observe/drill-faults.ts';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { timeoutSignal } from '../../core/time/time-factor.ts';
import { sleep } from '../../core/time/wait.ts';
import { faultNamed } from '../faults/index.ts';
import { type DrillTools, machinesNamed } from '../tools.ts';

/** A machine may be booting. */
const ATTEMPTS = 4;
const PAUSE_MS = 3_000;
/** Longer than it takes to replace an etcd member on a busy host. */
const HEAL_DEADLINE_MS = 600_000;

/** Heals a fault and removes it from the journal. Throws DRILL_HEAL_FAILED after the last attempt. */
export async function healFault(ctx: Context, tools: DrillTools, fault: OutstandingFault): Promise<void> {
  const { id, title, targets: names, options } = fault;
  const targets = machinesNamed(tools, names);
  const unknown = names.filter((name) => !targets.some((machine) => machine.name === name));
  if (unknown.length > 0)
    throw new QuorateError('DRILL_HEAL_FAILED', `${title}: ${unknown.join(', ')} is no longer in cluster.yaml`);
  for (let attempt = 1; ; attempt += 1) {
    try {
      await faultNamed(fault.fault).heal(ctx, tools, { id, targets, options, watchdogSeconds: 0 });
      await tools.store.remove(id);
      return;
    } catch (cause) {
      if (ctx.signal.aborted) throw cause;
      if (attempt === ATTEMPTS) throw new QuorateError('DRILL_HEAL_FAILED', `${title}: ${messageOf(cause)}`, { cause });
      ctx.emit('note', { text: `healing failed, retrying: ${messageOf(cause)}` });
      await sleep(PAUSE_MS, ctx);
    }
  }
}

export interface HealResult {
  readonly healed: readonly OutstandingFault[];
  /** A DRILL_HEAL_FAILED for each fault that was not healed. These faults stay in the journal. */
  readonly failures: readonly unknown[];
}

/**
 * Heals all journalled faults, newest first. Powered-off machines come before the rest, because no other fault can be
 * healed on them. Also works after Ctrl-C, with its own deadline. Throws DRILL_JOURNAL_DAMAGED.
 */
export async function healOutstanding(ctx: Context, tools: DrillTools): Promise<HealResult> {
  const own: Context = { ...ctx, signal: timeoutSignal(HEAL_DEADLINE_MS) };
  const outstanding = await tools.store.list();
  if (outstanding.length > 0) await startMachines(own, tools);
  const isPower = ({ fault }: OutstandingFault) => fault.startsWith('power-');
  const latestFirst = [...outstanding].reverse();
  const sorted = [...latestFirst.filter(isPower), ...latestFirst.filter((fault) => !isPower(fault))];
  const failures: unknown[] = [];
  const healed: OutstandingFault[] = [];
  for (const fault of sorted) {
    try {
      await healFault(own, tools, fault);
      healed.push(fault);
    } catch (error) {
      failures.push(error);
    }
  }
  return { healed, failures };
}

/** All local machines ran when the drill started, but a host reboot stops them. A failed start only warns. */
async function startMachines(ctx: Context, { fleet: { provider, spec } }: DrillTools): Promise<void> {
  if (provider === undefined) return;
  const off = (await provider.status(ctx, spec)).filter(({ state }) => state === 'stopped').map(({ name }) => name);
  await Promise.all(
    spec.machines
      .filter(({ name }) => off.includes(name))
      .map((machine) =>
        provider.start(ctx, spec, machine).catch((error: unknown) => {
          ctx.emit('warning', { text: messageOf(error) });
        }),
      ),
  );
}
