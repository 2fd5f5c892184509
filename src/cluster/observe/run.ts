// Decides from the locks whether a run is in progress, or was interrupted.

import { join } from 'node:path';
import { readTextOrUndefined } from '../../core/files/file.ts';
import { runtimeDir } from '../../core/files/paths.ts';
import { isProcessAlive, processIdentity } from '../../core/processes/process.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { abbreviateNames, shellJoin } from '../../core/text.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { type LockHolder, parseLockHolder } from '../../node/facts/lock-holder.ts';
import { LOCK_STALE_SECONDS } from '../../node/scripts/script.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Observation, ObservedMachine } from '../observed.ts';
import type { KnownRun, ObservedRun } from '../view/run.ts';

/** Includes etcd machines, because their certificate renewal waits for this lock. */
export function lockedMachines({ machines }: Pick<Fleet, 'machines'>): Fleet['machines'] {
  return machines.filter(({ role }) => role === 'control-plane' || role === 'etcd');
}

/** A run describes itself on its own host too: machines may not exist yet, and it waits for health without them. */
export function hostLockPath({ name, endpoint }: ClusterSpec): string {
  return join(runtimeDir(), 'locks', `${name}@${endpoint.host}.run`);
}

/** Only a process on this host can be proven dead. */
export async function processOf({ process: other }: LockHolder): Promise<'own' | 'alive' | 'dead' | 'elsewhere'> {
  const own = await processIdentity(process.pid);
  if (other.bootId !== own.bootId || other.pidNamespace !== own.pidNamespace) return 'elsewhere';
  if (!(await isProcessAlive(other))) return 'dead';
  return other.pid === own.pid ? 'own' : 'alive';
}

interface Claim {
  readonly holder: LockHolder;
  readonly life: Awaited<ReturnType<typeof processOf>>;
  /** Absent for the lock on this host. */
  readonly machine?: string;
  readonly hasExpired?: boolean;
}

/** Undefined if there is no run but that of this process. */
export async function observeRun(fleet: Fleet, machines: Observation['machines']): Promise<ObservedRun | undefined> {
  const planes = lockedMachines(fleet).flatMap(({ name }) => machines[name] ?? []);
  const claims = await claimsOn(fleet, planes);
  const beating = claims.find(({ life, hasExpired }) => hasExpired === false && life !== 'dead');
  const stalled = claims.find(({ life, hasExpired }) => hasExpired && life === 'alive');
  if (stalled && !beating) {
    const { pid } = stalled.holder.process;
    return { state: 'unknown', why: `the operator lock has expired, but its process ${pid} may only be suspended` };
  }
  const live = beating ?? claims.find(({ life }) => life === 'alive');
  if (live) return runOf('running', claims.find(({ holder }) => holder.id === live.holder.id) ?? live);
  // Another operator may have finished what was begun here, unless the machines exist only on this host.
  const left = claims.find((one) => (one.machine ?? fleet.provider) !== undefined && isUnfinished(one, planes));
  if (left) return runOf('interrupted', left);
  const unread = planes.filter(({ state }) => state === 'unreachable').map(({ name }) => name);
  if (fleet.provider !== undefined || unread.length === 0 || 2 * unread.length < planes.length) return undefined;
  return { state: 'unknown', why: `the operator lock cannot be read on ${abbreviateNames(unread)}` };
}

/** The newest description first. */
async function claimsOn({ spec }: Fleet, planes: readonly ObservedMachine[]): Promise<readonly Claim[]> {
  const onHost = parseLockHolder(await readTextOrUndefined(hostLockPath(spec)).catch(() => undefined));
  const found = [
    ...(onHost ? [{ holder: onHost }] : []),
    ...planes.flatMap(({ name, facts: { lock } = {} }) =>
      lock ? { holder: lock.holder, machine: name, hasExpired: lock.ageSeconds >= LOCK_STALE_SECONDS } : [],
    ),
  ];
  const claims = await Promise.all(found.map(async (one) => ({ ...one, life: await processOf(one.holder) })));
  return claims.filter(({ life }) => life !== 'own').sort((a, b) => (b.holder.serial ?? 0) - (a.holder.serial ?? 0));
}

/** A run that ends removes its lock wherever it can, so a machine that has lost it without a reboot proves the end. */
function isUnfinished({ holder, machine }: Claim, planes: readonly ObservedMachine[]): boolean {
  const { id, boots } = holder;
  if (isRenewal(holder) || (machine === undefined && boots === undefined)) return false;
  return !planes.some(
    ({ name, facts }) => facts && facts.lock?.holder.id !== id && (boots === undefined || boots[name] === facts.bootId),
  );
}

/** The timer locks only its own machine, and repeats its work by itself. */
const isRenewal = ({ id }: LockHolder): boolean => id.startsWith('renewal-');

function runOf(state: KnownRun['state'], { holder, machine }: Claim): KnownRun {
  const { verb, who, args = verb.split(' '), startedAt, phase, machines = [], isWhole, hasPlan } = holder;
  return escapeControlCharacters({
    state,
    verb,
    command: shellJoin(['quorate', ...args]),
    who,
    ...(startedAt && { startedAt }),
    ...(phase && { phase }),
    machines,
    ...(isWhole && { isWhole }),
    ...(hasPlan && { hasPlan }),
    ...(isRenewal(holder) && machine && { command: 'the renewal of certificates', machines: [machine] }),
  });
}
