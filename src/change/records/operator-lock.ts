// One operator changes a cluster at a time. The lock is on the machines, because two operators do the most harm while
// there is no API.

import { lockedMachines, processOf } from '../../cluster/observe/run.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { timeoutSignal } from '../../core/time/time-factor.ts';
import { formatDuration } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { type LockHolder as Holder, parseLockHolder } from '../../node/facts/lock-holder.ts';
import { LOCK_STALE_SECONDS, runScript } from '../../node/scripts/script.ts';
import lockHolderScript from './lock-holder.sh';
import lock from './operator-lock.sh';
import type { RunDescription } from './run-description.ts';

/** exit code of the script: another operator has the lock. */
const TAKEN = 75;
const BEAT_MS = 10_000;
const DESCRIBE_MS = 1_000;
/** This command reboots all machines that hold its lock, so its heartbeats take the lock again. */
export const REBOOT_VERB = 'machine reboot';
export const STOP_VERB = 'machine stop';

/**
 * Runs `work` as the only operator of the cluster. Its context aborts when the lock is lost. Throws LOCKED with the
 * holder's name. The lock of a killed run is free at once for this host, and for others after some missed heartbeats.
 */
export async function withOperatorLock<T>(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  description: RunDescription,
  work: (ctx: Context) => Promise<T>,
): Promise<T> {
  const names = reachedHolders(fleet, observed);
  warnOfFew(ctx, fleet, observed, names);
  const boots = names.map((name) => [name, observed.machines[name]?.facts?.bootId ?? '']);
  description.widen({ boots: Object.fromEntries(boots) });
  const holder = description.current();
  const taken: string[] = [];
  const lost = new AbortController();
  let beating: Promise<void> | undefined;
  const beat = setInterval(() => {
    beating = keep(ctx, fleet, taken, description.current(), lost);
  }, BEAT_MS).unref();
  const describer = describeOnChange(ctx, fleet, taken, description);
  try {
    for (const name of [...names].sort()) {
      await take(ctx, fleet, name, holder);
      taken.push(name);
    }
    const signal = AbortSignal.any([ctx.signal, lost.signal]);
    return await work({ ...ctx, emit: description.following(ctx.emit), signal });
  } finally {
    clearInterval(beat);
    describer.stop();
    // A late heartbeat or description would take the lock again.
    if (holder.verb === REBOOT_VERB) await beating;
    await Promise.all(taken.map((name) => describer.ended(name).then(() => drop(ctx, fleet, name, holder))));
  }
}

/** Keeps the description in the locks current. A machine that misses one is outvoted by the serial of the others. */
function describeOnChange(ctx: Context, fleet: Fleet, names: readonly string[], description: RunDescription) {
  const first = description.current();
  const told = new Map<string, Holder>();
  const telling = new Map<string, Promise<unknown>>();
  const timer = setInterval(() => {
    const holder = description.current();
    for (const name of names.filter((one) => !telling.has(one) && (told.get(one) ?? first) !== holder)) {
      told.set(name, holder);
      const own = { ...ctx, signal: timeoutSignal(BEAT_MS) };
      const sent = run(own, fleet, name, BEAT_MS, 'describe', holder.id, JSON.stringify(holder)).catch(() => {});
      telling.set(
        name,
        sent.then(() => telling.delete(name)),
      );
    }
  }, DESCRIBE_MS).unref();
  return { stop: () => clearInterval(timer), ended: async (name: string) => telling.get(name) };
}

function reachedHolders(fleet: Fleet, observed: Observation): readonly string[] {
  return lockedMachines(fleet).flatMap(({ name }) => (observed.machines[name]?.facts ? name : []));
}

/** Says who has the lock, without taking it. Throws MACHINE_UNREACHABLE. */
export async function otherOperator(ctx: Context, fleet: Fleet, observed: Observation): Promise<string | undefined> {
  const read = (name: string) => runScript(ctx, fleet.machine(name), lockHolderScript, [], { timeoutMs: BEAT_MS });
  for (const { stdout } of await Promise.all(reachedHolders(fleet, observed).map(read))) {
    const holder = parseLockHolder(stdout);
    if (holder !== undefined && !(await isDead(holder))) return describe(holder);
  }
  return undefined;
}

/** Only warns: a cluster that is down must stay repairable, even without a lock on most control planes. */
function warnOfFew(ctx: Context, fleet: Fleet, observed: Observation, names: readonly string[]): void {
  const unreachable = fleet.controlPlanes.filter(({ name }) => observed.machines[name]?.state === 'unreachable');
  if (unreachable.length === 0 || names.length > fleet.controlPlanes.length / 2) return;
  const text = `${unreachable.map(({ name }) => name).join(', ')} unreachable and not locked: another operator could still change the cluster`;
  ctx.emit('warning', { text });
}

/** The script's arguments: take, beat, describe or drop; the run's id; its description; the id of a dead holder. */
function run(ctx: Context, fleet: Fleet, name: string, timeoutMs: number, ...args: readonly string[]) {
  return runScript(ctx, fleet.machine(name), lock, args, { allowFailure: true, timeoutMs });
}

async function take(ctx: Context, fleet: Fleet, name: string, holder: Holder, dead = ''): Promise<void> {
  const result = await run(ctx, fleet, name, 20_000, 'take', holder.id, JSON.stringify(holder), dead);
  if (result.exitCode === 0) return;
  const other = result.exitCode === TAKEN ? parseLockHolder(result.stdout) : undefined;
  if (other !== undefined && dead === '' && (await isDead(other))) return take(ctx, fleet, name, holder, other.id);
  const owner = other === undefined ? `cannot acquire the operator lock: ${result.stderr.trim()}` : describe(other);
  throw new QuorateError('LOCKED', `${name}: ${owner}`, {
    hint: `wait for the other run to finish; the lock of a killed run expires after ${formatDuration(LOCK_STALE_SECONDS * 1000)}`,
    data: { machine: name, ...(other === undefined ? {} : { who: other.who, verb: other.verb }) },
  });
}

function describe({ who, verb, process }: Holder): string {
  return `${who} is running quorate ${verb} (process ${process.pid}) on this cluster`;
}

async function isDead(holder: Holder): Promise<boolean> {
  return (await processOf(holder)) === 'dead';
}

async function keep(
  ctx: Context,
  fleet: Fleet,
  names: readonly string[],
  holder: Holder,
  lost: AbortController,
): Promise<void> {
  // Continues after Ctrl-C, because a rollback can take minutes.
  const own = { ...ctx, signal: timeoutSignal(BEAT_MS) };
  await Promise.all(
    names.map(async (name) => {
      try {
        // A reboot clears the machine's lock. That is not a takeover: only another holder aborts the run.
        const again = holder.verb === REBOOT_VERB ? [JSON.stringify(holder)] : [];
        const { exitCode } = await run(own, fleet, name, BEAT_MS, 'beat', holder.id, ...again);
        if (exitCode === TAKEN)
          lost.abort(new QuorateError('LOCKED', `${name}: another operator has taken over the cluster`));
      } catch (error) {
        // These runs take machines down, and report their state themselves.
        if (holder.verb === REBOOT_VERB || holder.verb === STOP_VERB) return;
        ctx.emit('note', { text: `${name}: the lock's heartbeat failed: ${messageOf(error)}` });
      }
    }),
  );
}

/** Also after Ctrl-C: the lock must not outlive the run. */
async function drop(ctx: Context, fleet: Fleet, name: string, { id }: Holder): Promise<void> {
  const own = { ...ctx, signal: timeoutSignal(BEAT_MS) };
  await run(own, fleet, name, BEAT_MS, 'drop', id).catch(() => {});
}
