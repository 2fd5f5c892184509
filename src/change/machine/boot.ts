// Reboots one machine, and waits until it answers with a new boot ID.
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import { processIdentity } from '../../core/processes/process.ts';
import { firstLine } from '../../core/text.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { throwIfAborted, waitFor } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { SHUTDOWN_CHECK_SCRIPT } from '../../machines/systemd.ts';
import { renderScript, runScript } from '../../node/scripts/script.ts';
import type { MachineSpec } from '../../spec/types.ts';
import isOperatorHostScript from './is-operator-host.sh';
import readBootScript from './read-boot.sh';
import rebootOnceScript from './reboot-once.sh';

/** Servers may test their memory for ten minutes. */
const BOOT_DEADLINE_MS = 900_000;
/** Until then, a diagnosis would only find that the machine is down. */
const USUAL_BOOT_MS = 600_000;
const ASK_DEADLINE_MS = 15_000;

const READ_BOOT = readBootScript + SHUTDOWN_CHECK_SCRIPT;

export interface Boot {
  readonly id: string;
  /** Why the machine needs a reboot. */
  readonly required?: string;
  readonly isShuttingDown: boolean;
}

/** Throws MACHINE_UNREACHABLE. */
export async function readBoot(ctx: Context, remote: Machine): Promise<Boot> {
  const { stdout } = await runScript(ctx, remote, READ_BOOT, [], { timeoutMs: ASK_DEADLINE_MS });
  const [id = '', required = '', shutdown = ''] = stdout.split('\n');
  if (id === '') throw new QuorateError('MACHINE_UNREACHABLE', `${remote.name} did not report its boot ID`);
  return { id, ...(required === '' ? {} : { required }), isShuttingDown: shutdown !== '' };
}

/** True if quorate itself runs on the machine, and would end with it. */
export async function isOperatorHost(ctx: Context, remote: Machine): Promise<boolean> {
  const { bootId, pidNamespace } = await processIdentity(process.pid);
  const constants = { OPERATOR_BOOT_ID: bootId, OPERATOR_PID_NAMESPACE: pidNamespace };
  const script = renderScript(isOperatorHostScript, constants);
  return (await runScript(ctx, remote, script)).stdout !== '';
}

/** Ends the boot `bootId`, and returns the next one. Throws REBOOT_FAILED, MACHINE_FAILED. */
export async function reboot(ctx: Context, fleet: Fleet, machine: MachineSpec, bootId: string): Promise<Boot> {
  const remote = fleet.machine(machine.name);
  // A local machine shares this host's kernel. Its driver ends only its processes, and nothing there asks for a reboot.
  if (fleet.provider !== undefined) await fleet.provider.stop(ctx, fleet.spec, machine);
  let isAsked = fleet.provider !== undefined;
  return awaitBoot(ctx, fleet, machine, async ({ id }) => {
    if (id !== bootId) return true;
    if (isAsked) return 'it still has its old boot ID';
    isAsked = await askToReboot(ctx, remote, bootId);
    return 'it was asked to reboot';
  });
}

/** False if it is unknown whether the request has arrived. Throws REBOOT_FAILED, MACHINE_UNREACHABLE. */
export async function askToReboot(ctx: Context, remote: Machine, bootId: string): Promise<boolean> {
  const options = { allowFailure: true, timeoutMs: ASK_DEADLINE_MS };
  const { exitCode, stderr } = await runScript(ctx, remote, rebootOnceScript, [bootId], options);
  // Other codes mean that the shutdown has ended the command.
  if (exitCode === 1 && !(await readBoot(ctx, remote)).isShuttingDown)
    throw rebootFailed(remote.name, `${remote.name} refuses to reboot: ${stderr.trim()}`);
  return exitCode === 0;
}

/** Waits until the machine answers and is not shutting down. Starts a local machine. Throws REBOOT_FAILED. */
export async function awaitBoot(
  ctx: Context,
  fleet: Fleet,
  machine: MachineSpec,
  accept: (boot: Boot) => Promise<true | string> = async () => true,
): Promise<Boot> {
  const { name } = machine;
  await fleet.provider?.start(ctx, fleet.spec, machine);
  let boot: Boot | undefined;
  const isFinal = (error: unknown) => hasCode(error, 'REBOOT_FAILED');
  const times = { deadlineMs: BOOT_DEADLINE_MS, stalledMs: scaled(USUAL_BOOT_MS), intervalMs: 1_000 };
  const wait = { condition: `${name} has booted`, ...times, isFinal };
  try {
    await waitFor(ctx, wait, async () => {
      try {
        boot = await readBoot(ctx, fleet.machine(name));
        return boot.isShuttingDown ? 'it is shutting down' : await accept(boot);
      } catch (error) {
        // While a machine boots or shuts down, pam_nologin refuses logins that are otherwise valid.
        if (hasCode(error, 'SSH_AUTH_FAILED', 'SUDO_REFUSED')) return firstLine(messageOf(error));
        throw error;
      }
    });
  } catch (error) {
    throwIfAborted(ctx);
    throw hasCode(error, 'WAIT_TIMED_OUT') ? rebootFailed(name, error.message, error) : error;
  }
  return boot ?? readBoot(ctx, fleet.machine(name));
}

export function rebootFailed(machine: string, text: string, cause?: unknown): QuorateError {
  return new QuorateError('REBOOT_FAILED', `${text}\nthe run has stopped; no further machine was taken down`, {
    hint: `check the console of ${machine}, or: quorate machine logs ${machine}; then run the same command again`,
    data: { machine },
    cause,
  });
}
