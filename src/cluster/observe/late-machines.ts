// While a machine is down, probes wait for their timeouts. The quorum is known long before.
import type { Context } from '../../core/context.ts';
import { isPresent } from '../../core/reading.ts';
import { scaled } from '../../core/time/time-factor.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Observation, ObservedMachine } from '../observed.ts';
import { observe } from './observe.ts';

/** Machines are late when they need twice as long as most others, and this much longer. */
const LATE_MS = 700;

/**
 * Returns the listener for an observation's machines. If some are down or late, `show` is called once, with etcd as
 * the others see it. Late machines are `unreachable` there.
 */
export function watchLateMachines(
  ctx: Context,
  fleet: Fleet,
  show: (observed: Observation) => void,
): (machine: ObservedMachine) => void {
  const seen = new Map<string, ObservedMachine>();
  let timer: NodeJS.Timeout | undefined;
  let hasAsked = false;
  const startMs = Date.now();
  const showEtcd = async (): Promise<void> => {
    const all = fleet.machines.map(({ name }): ObservedMachine => seen.get(name) ?? { name, state: 'unreachable' });
    if (hasAsked || ctx.signal.aborted || all.every(({ facts }) => facts !== undefined)) return;
    hasAsked = true;
    const machines = Object.fromEntries(all.map((machine) => [machine.name, machine]));
    const observed = await observe(ctx, fleet, { parts: ['etcd'], machines }).catch(() => undefined);
    // Without an answer the quorum may be lost, or its members late.
    if (observed !== undefined && isPresent(observed.etcd) && !ctx.signal.aborted)
      show({ ...observed, apiServers: [] });
  };
  return (machine) => {
    seen.set(machine.name, machine);
    clearTimeout(timer);
    if (seen.size === fleet.machines.length) void showEtcd();
    else if (2 * [...seen.values()].filter(({ facts }) => facts).length > fleet.machines.length)
      timer = setTimeout(showEtcd, Math.max(scaled(LATE_MS), Date.now() - startMs)).unref();
  };
}
