import type { Context } from '../../core/context.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import { libraryCall, runScript } from '../../node/scripts/script.ts';
import { SHUTDOWN_DELAY_FLAG } from '../../spec/network/balancer-timing.ts';
import { durationMs } from '../../spec/upstream/kinds.ts';
import runningScript from './running-api-server.sh';

const PIDS_SCRIPT = libraryCall('own-processes', 'own_pids');

/** The IDs of the cluster's own processes of this name, separated by spaces, or an empty string. */
export async function findPids(ctx: Context, host: Machine, program: string): Promise<string> {
  const { stdout } = await runScript(ctx, host, PIDS_SCRIPT, [program]);
  return stdout.trim().split('\n').join(' ');
}

export async function isRunning(ctx: Context, host: Machine, program: string): Promise<boolean> {
  return (await findPids(ctx, host, program)) !== '';
}

const SIGNAL_SCRIPT = libraryCall('stop-program', 'signal_program');

/** Does not wait, and does nothing if the program does not run. */
export async function signalProgram(
  ctx: Context,
  host: Machine,
  signal: 'TERM' | 'KILL',
  program: string,
): Promise<void> {
  await runScript(ctx, host, SIGNAL_SCRIPT, [signal, program]);
}

const STOP_SCRIPT = libraryCall('stop-program', 'stop_program');

/** True if the program ran and has exited. `delaySeconds`: how long it keeps serving after SIGTERM. */
export async function stopProgram(ctx: Context, host: Machine, program: string, delaySeconds = 0): Promise<boolean> {
  const args = [program.slice(0, 15), `${delaySeconds}`];
  const timeoutMs = STOP_DEADLINE_MS + 2 * delaySeconds * 1000;
  return (await runScript(ctx, host, STOP_SCRIPT, args, { timeoutMs })).stdout.trim() === 'stopped';
}

export interface RunningApiServer {
  readonly pid: string;
  /** How long it keeps serving after SIGTERM. A newer manifest does not change that. */
  readonly delaySeconds: number;
}

export async function runningApiServer(ctx: Context, host: Machine): Promise<RunningApiServer | undefined> {
  const { stdout } = await runScript(ctx, host, runningScript, [SHUTDOWN_DELAY_FLAG]);
  const [, pid, delay] = /^(\d+) (\S*)$/m.exec(stdout) ?? [];
  return pid === undefined ? undefined : { pid, delaySeconds: Math.ceil((durationMs(delay) ?? 0) / 1000) };
}

/** After its delay, an API server gives open requests up to 60 s. */
const STOP_DEADLINE_MS = 90_000;

/** How long a program may take to stop. `server`: for an API server. */
export function stopDeadlineMs(server?: RunningApiServer): number {
  return STOP_DEADLINE_MS + (server?.delaySeconds ?? 0) * 1000;
}

export async function awaitStopped(ctx: Context, remote: Machine, program: string): Promise<void> {
  const condition = `${program} on ${remote.name} has stopped`;
  const server = program === 'kube-apiserver' ? await runningApiServer(ctx, remote) : undefined;
  await waitFor(ctx, { condition, deadlineMs: stopDeadlineMs(server), intervalMs: 500 }, async () =>
    (await findPids(ctx, remote, program)) === '' ? true : 'still finishing its requests',
  );
}

/** Kills a component that has no clients. The kubelet may restart it once before noticing that the manifest is gone. */
export async function killProgram(ctx: Context, remote: Machine, program: string): Promise<void> {
  const condition = `${program} on ${remote.name} is gone`;
  await waitFor(ctx, { condition, deadlineMs: stopDeadlineMs(), intervalMs: 200 }, async () => {
    await signalProgram(ctx, remote, 'KILL', program);
    return (await findPids(ctx, remote, program)) === '' ? true : 'the process is still running';
  });
}
