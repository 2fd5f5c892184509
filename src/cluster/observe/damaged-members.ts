// Members that keep exiting on damaged data. `diagnose` advises a recovery, and `recover quorum` allows it, on this
// same evidence.
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { lastErrorOfPod, lastErrorOfUnit, unitLogArguments } from '../../machines/last-error.ts';
import { podLogArguments } from '../../machines/log.ts';
import type { Machine } from '../../machines/machine.ts';
import { etcdMachines } from '../../spec/types.ts';
import { readSurvivor } from '../etcd/survivors.ts';
import type { Observation } from '../observed.ts';
import { namesDamagedData } from '../view/evidence.ts';
import { clusterView } from '../view/view.ts';

const LINES = 1_000;

/** The names of their machines. A log that cannot be read is a warning, and proves no damage. Throws only ABORTED. */
export async function findDamagedMembers(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  showsDamage: (error: string, machine: string) => boolean = namesDamagedData,
): Promise<readonly string[]> {
  const view = clusterView(fleet.spec, observed);
  const found = etcdMachines(fleet.spec).map(async ({ name }) => {
    const { facts, member } = view.machine(name);
    if (!facts?.hasEtcdData || member?.status !== undefined) return [];
    try {
      return (await isDamaged(ctx, fleet.machine(name), observed, showsDamage)) ? [name] : [];
    } catch (error) {
      throwIfAborted(ctx);
      ctx.emit('warning', { text: `cannot read the log of etcd on ${name}: ${firstLine(messageOf(error))}` });
      return [];
    }
  });
  return (await Promise.all(found)).flat();
}

async function isDamaged(
  ctx: Context,
  machine: Machine,
  observed: Observation,
  showsDamage: (error: string, machine: string) => boolean,
): Promise<boolean> {
  const unit = observed.machines[machine.name]?.facts?.layout.components.etcd?.unit;
  const argv =
    unit === undefined
      ? podLogArguments('etcd', { lines: LINES, follow: false })
      : [...unitLogArguments(unit, LINES), '--boot'];
  const { stdout } = await machine.exec(ctx, argv, { timeoutMs: 30_000 });
  const error = unit === undefined ? lastErrorOfPod(stdout, observed.takenAtMs) : lastErrorOfUnit(stdout, true);
  if (error === undefined || !showsDamage(error, machine.name)) return false;
  // The log of a repaired member still has its last crash.
  return (await readSurvivor(ctx, machine)).members.length === 0;
}
