// Shuts one machine down through logind, which first lets the kubelet stop its pods.
import type { Context } from '../../../core/context.ts';
import { hasCode, QuorateError } from '../../../core/errors.ts';
import { waitFor } from '../../../core/time/wait.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import type { Machine } from '../../../machines/machine.ts';
import { renderScript, runScript } from '../../../node/scripts/script.ts';
import { shutdownSeconds } from '../../../spec/settings/kubelet-values.ts';
import type { MachineSpec } from '../../../spec/types.ts';
import { readBoot } from '../../machine/boot.ts';
import powerOffScript from './power-off.sh';

const ASK_DEADLINE_MS = 30_000;
/** systemd gives a unit 90 s to stop. */
const UNITS_SECONDS = 120;
const ASKED = 'asked';
const POWER_OFF = renderScript(powerOffScript, { ASKED });

/** Returns without waiting for the shutdown. Throws MACHINE_FAILED, MACHINE_UNREACHABLE. */
export async function requestPowerOff(ctx: Context, remote: Machine): Promise<void> {
  let output = '';
  const onOutput = (text: string): void => {
    output += text;
  };
  try {
    const options = { allowFailure: true, timeoutMs: ASK_DEADLINE_MS, onOutput };
    const { exitCode, stderr } = await runScript(ctx, remote, POWER_OFF, [], options);
    // Other codes mean that the shutdown has ended the command.
    if (exitCode === 1 && !(await readBoot(ctx, remote)).isShuttingDown)
      throw new QuorateError('MACHINE_FAILED', `systemctl poweroff failed: ${stderr.trim()}`);
  } catch (error) {
    if (!output.includes(ASKED) || !hasCode(error, 'MACHINE_UNREACHABLE')) throw error;
  }
}

/**
 * Returns when a local machine is off, or when a host accepts no more logins: its pods have stopped by then. Throws
 * MACHINE_FAILED, MACHINE_UNREACHABLE, WAIT_TIMED_OUT.
 */
export async function powerOff(ctx: Context, fleet: Fleet, machine: MachineSpec): Promise<void> {
  if (fleet.provider !== undefined) return fleet.provider.stop(ctx, fleet.spec, machine);
  const remote = fleet.machine(machine.name);
  await requestPowerOff(ctx, remote);
  const deadlineMs = (shutdownSeconds(fleet.spec, machine) + UNITS_SECONDS) * 1000;
  // One lost connection may be a fault of the network.
  const wait = { condition: `${machine.name} has shut down`, deadlineMs, intervalMs: 1_000, successes: 2 };
  await waitFor(ctx, wait, async () => {
    try {
      await remote.exec(ctx, ['true'], { timeoutMs: ASK_DEADLINE_MS });
      return 'the host still responds';
    } catch (error) {
      // pam_nologin refuses logins near the end of a shutdown.
      if (hasCode(error, 'MACHINE_UNREACHABLE', 'SSH_AUTH_FAILED', 'SUDO_REFUSED')) return true;
      throw error;
    }
  });
}
