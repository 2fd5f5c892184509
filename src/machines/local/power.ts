// Starts, stops and kills a local machine, and removes what a crash left of it.
import { rm, writeFile } from 'node:fs/promises';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import { exists, readTextOrUndefined } from '../../core/files/file.ts';
import { type ExecResult, runCommand } from '../../core/processes/command.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { formatDuration, sleep, throwIfAborted, waitFor } from '../../core/time/wait.ts';
import { scriptArgv } from '../../node/scripts/script.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { SHUTDOWN_CHECK_SCRIPT } from '../systemd.ts';
import {
  allCgroups,
  cpuWeightOf,
  createCgroups,
  killCgroups,
  removeCgroups,
  signalQuietly,
  unitName,
} from './cgroups.ts';
import { unmountLeftovers } from './disk.ts';
import { writeGuestFiles } from './guest-files.ts';
import { readHostFacts } from './host-facts.ts';
import { linkName, type MachineLayout, machineLayout } from './layout.ts';
import { nsenterArgv } from './local-machine.ts';
import { removeLink, setLinkDown } from './network.ts';
import { startArgv, stopDeadlineOf } from './start-plan.ts';
import { findInitPid, liveSupervisor } from './supervisor.ts';

/** A machine boots in half a second; during a build it has taken twenty times as long. */
const BOOT_DEADLINE_MS = 90_000;
/** A killed process exits only after its disk I/O completes; with several clusters on two cores that took 40 s. */
const KILL_DEADLINE_MS = 90_000;
const ASK_DEADLINE_MS = 5_000;
/** SIGRTMIN+4 is "power off" for systemd (systemd(1)); glibc's SIGRTMIN is 34. */
const SIGNAL_POWEROFF = 38;

/**
 * Boots a machine that has a disk, and returns when it is up. `lowerDirs` are the read-only layers of its root,
 * topmost first. Idempotent. Throws MACHINE_FAILED.
 */
export async function bootMachine(
  ctx: Context,
  spec: ClusterSpec,
  machine: MachineSpec,
  lowerDirs: readonly string[],
  bridge: string,
): Promise<void> {
  const layout = machineLayout(spec.name, machine.name);
  // An interrupted stop: the machine would go down a moment after it was reported as running.
  if (await isShuttingDown(ctx, layout)) await untilOff(ctx, spec.name, machine.name, stopDeadlineOf(spec, machine));
  const start = Date.now();
  const isOff = (await liveSupervisor(layout.supervisor)) === undefined;
  if (isOff) {
    ctx.emit('machine.changed', { machine: machine.name, state: 'starting' });
    await clearRemains(ctx, spec.name, machine.name);
    await launch(ctx, spec, machine, lowerDirs, bridge);
    await rm(layout.killed, { force: true });
  }
  await waitUntilBooted(ctx, machine.name, layout);
  const detail = `booted in ${formatDuration(Date.now() - start)}`;
  if (isOff) ctx.emit('machine.changed', { machine: machine.name, state: 'running', detail });
}

async function launch(
  ctx: Context,
  spec: ClusterSpec,
  machine: MachineSpec,
  lowerDirs: readonly string[],
  bridge: string,
): Promise<void> {
  const layout = machineLayout(spec.name, machine.name);
  const facts = await readHostFacts();
  await writeGuestFiles(spec, machine, layout.upper);
  await createCgroups(facts, spec, machine);
  const cpuWeight = cpuWeightOf(spec, machine);
  try {
    await runCommand(ctx, startArgv({ facts, cluster: spec.name, machine, layout, bridge, lowerDirs, cpuWeight }));
  } catch (cause) {
    if (hasCode(cause, 'ABORTED')) throw cause;
    const message = `machine ${machine.name} could not be started: ${messageOf(cause)}`;
    throw new QuorateError('MACHINE_FAILED', message, { cause });
  }
}

async function waitUntilBooted(ctx: Context, machine: string, layout: MachineLayout): Promise<void> {
  let state: BootState = { is: 'booting', detail: 'not checked yet' };
  const condition = `machine ${machine} has booted`;
  try {
    await waitFor(ctx, { condition, deadlineMs: BOOT_DEADLINE_MS, intervalMs: 50 }, async () => {
      state = await bootState(ctx, layout);
      return state.is === 'booting' ? state.detail : true;
    });
  } catch (error) {
    if (!hasCode(error, 'WAIT_TIMED_OUT')) throw error;
    const detail = `did not boot within ${formatDuration(scaled(BOOT_DEADLINE_MS))}: ${state.detail}`;
    throw await bootError(machine, layout, detail, error);
  }
  if (state.is === 'failed') throw await bootError(machine, layout, state.detail);
}

interface BootState {
  readonly is: 'booting' | 'up' | 'failed';
  readonly detail: string;
}

/** See is-system-running in systemctl(1). `degraded` counts as up: the user can examine the failed unit there. */
async function bootState(ctx: Context, layout: MachineLayout): Promise<BootState> {
  const supervisor = await liveSupervisor(layout.supervisor);
  if (supervisor === undefined) {
    const hasBegun = (await readTextOrUndefined(layout.supervisor)) !== undefined;
    return hasBegun ? { is: 'failed', detail: 'exited during boot' } : { is: 'booting', detail: 'is being launched' };
  }
  const leader = await findInitPid(supervisor);
  if (leader === undefined) return { is: 'booting', detail: 'has no init process yet' };
  // systemctl needs this socket; checking for it is cheaper than a failed call.
  if (!(await exists(`/proc/${leader}/root/run/systemd/private`)))
    return { is: 'booting', detail: 'its init is not responding yet' };
  const argv = nsenterArgv(leader, ['systemctl', 'is-system-running', '--wait']);
  const { stdout, stderr } = await runCommand(ctx, argv, { allowFailure: true, timeoutMs: BOOT_DEADLINE_MS });
  const word = stdout.trim();
  if (word === 'running' || word === 'degraded') return { is: 'up', detail: word };
  if (word === 'maintenance') return { is: 'failed', detail: 'is in rescue mode' };
  const isUnresponsive = word === '' || word === 'offline';
  return { is: 'booting', detail: isUnresponsive ? `its init is not responding: ${stderr.trim()}` : word };
}

async function bootError(
  machine: string,
  layout: MachineLayout,
  detail: string,
  cause?: unknown,
): Promise<QuorateError> {
  const log = (await readTextOrUndefined(layout.console)) ?? '';
  const tail = log.trimEnd().split('\n').slice(-8).join('\n');
  return new QuorateError('MACHINE_FAILED', `machine ${machine} ${detail}${tail === '' ? '' : `\n${tail}`}`, {
    hint: `run: quorate machine logs ${machine}`,
    data: { machine, console: layout.console },
    cause,
  });
}

/**
 * Shuts down with `systemctl poweroff`, so that logind lets the kubelet end its pods first; a signal to init would
 * not. Kills the machine after `timeoutMs`.
 */
export async function shutDown(ctx: Context, cluster: string, machine: string, timeoutMs: number): Promise<void> {
  throwIfAborted(ctx);
  const layout = machineLayout(cluster, machine);
  await rm(layout.killed, { force: true });
  const leader = await runningLeader(layout);
  if (leader === undefined) return forcePowerOff(ctx, cluster, machine);
  ctx.emit('machine.changed', { machine, state: 'stopping' });
  // Ctrl-C does not interrupt this: the next start asks the machine whether it is shutting down.
  const own = { ...ctx, signal: new AbortController().signal };
  const isTold = (await ask(own, leader, ['systemctl', 'poweroff']))?.exitCode === 0;
  if (!isTold) signalQuietly(leader, SIGNAL_POWEROFF);
  await untilOff(ctx, cluster, machine, timeoutMs);
}

async function runningLeader(layout: MachineLayout): Promise<number | undefined> {
  const supervisor = await liveSupervisor(layout.supervisor);
  return supervisor && (await findInitPid(supervisor));
}

async function isShuttingDown(ctx: Context, layout: MachineLayout): Promise<boolean> {
  const leader = await runningLeader(layout);
  const answer = leader === undefined ? undefined : await ask(ctx, leader, scriptArgv(SHUTDOWN_CHECK_SCRIPT));
  return answer !== undefined && answer.stdout !== '';
}

/** Runs a command in a machine that may be booting or hanging. Undefined if it does not respond in time. */
async function ask(ctx: Context, leader: number, argv: readonly string[]): Promise<ExecResult | undefined> {
  try {
    return await runCommand(ctx, nsenterArgv(leader, argv), { allowFailure: true, timeoutMs: ASK_DEADLINE_MS });
  } catch (error) {
    if (hasCode(error, 'COMMAND_TIMED_OUT')) return undefined;
    throw error;
  }
}

/** Waits for a machine that is shutting down, and kills it after `timeoutMs`. */
async function untilOff(ctx: Context, cluster: string, machine: string, timeoutMs: number): Promise<void> {
  const { supervisor: file } = machineLayout(cluster, machine);
  const deadline = Date.now() + scaled(timeoutMs);
  while ((await liveSupervisor(file)) !== undefined && Date.now() < deadline) await sleep(50, ctx);
  if ((await liveSupervisor(file)) !== undefined)
    ctx.emit('warning', {
      text: `machine ${machine} did not shut down within ${formatDuration(scaled(timeoutMs))} and was killed`,
    });
  await forcePowerOff(ctx, cluster, machine);
}

/** A power failure. It leaves a mark, because the fence watcher restarts no machine that was shut down. */
export async function kill(ctx: Context, cluster: string, machine: string): Promise<void> {
  const { supervisor, killed } = machineLayout(cluster, machine);
  // A full disk must not keep a machine alive.
  if ((await liveSupervisor(supervisor)) !== undefined) await writeFile(killed, '').catch(() => {});
  await forcePowerOff(ctx, cluster, machine);
}

/**
 * Takes the machine's link down, then kills its processes: its peers get no response, as after a power cut. Leaves no
 * process, link or control group. Idempotent.
 */
export async function forcePowerOff(ctx: Context, cluster: string, machine: string): Promise<void> {
  const { supervisor: file } = machineLayout(cluster, machine);
  await setLinkDown(ctx, linkName(cluster, machine));
  const wasAlive = (await liveSupervisor(file)) !== undefined;
  await clearRemains(ctx, cluster, machine);
  if (wasAlive) ctx.emit('machine.changed', { machine, state: 'stopped' });
}

async function clearRemains(ctx: Context, cluster: string, machine: string): Promise<void> {
  const layout = machineLayout(cluster, machine);
  const facts = await readHostFacts();
  const groups = allCgroups(facts, cluster, machine);
  const deadline = Date.now() + scaled(KILL_DEADLINE_MS);
  for (;;) {
    const alive = await killEverything(layout.supervisor, groups);
    if (alive.length === 0) break;
    if (Date.now() > deadline)
      throw new QuorateError('MACHINE_FAILED', `processes ${alive.join(', ')} of machine ${machine} cannot be killed`);
    await sleep(10, ctx);
  }
  await removeCgroupsWithRetries(ctx, groups);
  await removeLink(ctx, linkName(cluster, machine));
  await unmountLeftovers(ctx, layout);
  await rm(layout.supervisor, { force: true });
  if (facts.hasSystemd)
    await runCommand(ctx, ['systemctl', 'reset-failed', unitName(cluster, machine)], { allowFailure: true });
}

async function killEverything(supervisorFile: string, groups: readonly string[]): Promise<readonly number[]> {
  const supervisor = await liveSupervisor(supervisorFile);
  const alive = [...(await killCgroups(groups))];
  if (supervisor !== undefined) {
    for (const pid of [await findInitPid(supervisor), supervisor.pid])
      if (pid !== undefined) {
        signalQuietly(pid, 'SIGKILL');
        alive.push(pid);
      }
  }
  return [...new Set(alive)];
}

/** The kernel releases a group a moment after its last process. */
async function removeCgroupsWithRetries(ctx: Context, groups: readonly string[]): Promise<void> {
  for (let attempt = 0; attempt < scaled(100); attempt += 1) {
    await removeCgroups(groups);
    const left = await Promise.all(groups.map((group) => exists(group)));
    if (!left.includes(true)) return;
    await sleep(20, ctx);
  }
}
