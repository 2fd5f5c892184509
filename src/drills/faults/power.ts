// Machines lose their power, or shut down.

import type { Toolbox } from '../../change/plan/toolbox.ts';
import type { Context } from '../../core/context.ts';
import { timeoutSignal } from '../../core/time/time-factor.ts';
import { waitFor } from '../../core/time/wait.ts';
import { SHUTDOWN_CHECK_SCRIPT } from '../../machines/systemd.ts';
import { runScript } from '../../node/scripts/script.ts';
import { type MachineSpec, workloadMachines } from '../../spec/types.ts';
import { type ActiveFault, type Fault, forEachTarget } from './fault.ts';
import { packetVariables } from './network.ts';
import { skipIfOperatorHost } from './operator.ts';
import { scriptFault } from './script-fault.ts';
import powerOffScript from './scripts/power-off.sh';

const REBOOT_DEADLINE_MS = 300_000;
/** systemd gives services 90 s to stop. */
const DOWN_DEADLINE_MS = 120_000;
const ASK_DEADLINE_MS = 15_000;

const losePower = (targets: readonly string[]): string =>
  `${targets.join(', ')} ${targets.length === 1 ? 'loses its' : 'lose their'} power`;

/** Simulates a power cut on machines without a provider. */
const isolation = scriptFault({
  name: 'power-off',
  title: losePower,
  script: powerOffScript,
  variables: (machine, fault, fleet) => packetVariables(machine, { ...fault, options: { peers: 'all' } }, fleet),
});

/**
 * Without kube-proxy, Cilium's programs answer clients of Services before netfilter sees a packet. So a firewalled
 * machine would go on serving its pods, and the drill would measure no outage.
 */
function answersAnyway({ fleet: { provider, spec } }: Toolbox, targets: readonly MachineSpec[]): string | undefined {
  if (provider !== undefined || !spec.networking.cilium?.kubeProxyReplacement) return undefined;
  const names = workloadMachines(spec).map(({ name }) => name);
  const first = targets.find(({ name }) => names.includes(name));
  return first && `${first.name}: Cilium serves its pods despite the firewall rules that simulate a power cut`;
}

/** Powers off all targets at the same moment, without closing their connections. */
export const powerOff: Fault = {
  name: 'power-off',
  title: (targets, _options, { provider }) =>
    `${losePower(targets)}${provider === undefined ? ' (simulated: packets dropped, then a forced reboot)' : ''}`,
  whyNot: async (ctx, tools, targets, options) =>
    answersAnyway(tools, targets) ?? skipIfOperatorHost('restarted')(ctx, tools, targets, options),
  prepare: async (ctx, tools, fault) => {
    if (tools.fleet.provider === undefined) await isolation.prepare?.(ctx, tools, fault);
  },
  inject: async (ctx, tools, fault) => {
    const { provider, spec } = tools.fleet;
    if (provider === undefined) await isolation.inject(ctx, tools, fault);
    else await forEachTarget(fault, (machine) => provider.kill(ctx, spec, machine));
  },
  heal: async (ctx, tools, fault) => {
    if (tools.fleet.provider === undefined) {
      // The connection dies with the machine. The second call verifies the reboot and cleans up.
      await isolation.heal(ctx, tools, fault).catch(() => {});
      await startAll(ctx, tools, fault);
      await isolation.heal(ctx, tools, fault);
    } else await startAll(ctx, tools, fault);
  },
};

/** Shuts down, and starts again when healed. Without a provider it reboots. */
export const powerCycle: Fault = {
  name: 'power-cycle',
  title: (targets) => `${targets.join(', ')} ${targets.length === 1 ? 'is' : 'are'} shut down gracefully`,
  whyNot: skipIfOperatorHost('restarted'),
  inject: async (ctx, tools, fault) => {
    const { provider, spec } = tools.fleet;
    await forEachTarget(fault, (machine) =>
      provider === undefined ? reboot(ctx, tools, machine.name) : provider.stop(ctx, spec, machine),
    );
  },
  heal: startAll,
};

async function startAll(ctx: Context, tools: Toolbox, fault: ActiveFault): Promise<void> {
  const { provider, spec } = tools.fleet;
  await forEachTarget(fault, (machine) =>
    provider === undefined ? untilBack(ctx, tools, machine.name) : provider.start(ctx, spec, machine),
  );
}

/** Returns when the machine has gone down. Throws WAIT_TIMED_OUT. */
async function reboot(ctx: Context, tools: Toolbox, name: string): Promise<void> {
  const machine = tools.fleet.machine(name);
  // The connection may end with the machine, so failures do not count. Ctrl-C must not interrupt this either.
  const own = { ...ctx, signal: timeoutSignal(ASK_DEADLINE_MS) };
  await machine.exec(own, ['systemctl', 'reboot'], { allowFailure: true }).catch(() => {});
  const wait = { condition: `${name} has gone down`, deadlineMs: DOWN_DEADLINE_MS, intervalMs: 500 };
  await waitFor(ctx, wait, async () =>
    machine.exec(ctx, ['true'], { timeoutMs: 2_000 }).then(
      () => 'the machine is still reachable',
      () => true as const,
    ),
  );
}

/** A machine that is still shutting down also responds. */
async function untilBack(ctx: Context, tools: Toolbox, name: string): Promise<void> {
  const wait = { condition: `${name} is reachable again`, deadlineMs: REBOOT_DEADLINE_MS, intervalMs: 2_000 };
  await waitFor(ctx, wait, async () => {
    const { stdout } = await runScript(ctx, tools.fleet.machine(name), SHUTDOWN_CHECK_SCRIPT, [], { timeoutMs: 5_000 });
    return stdout.trim() || true;
  });
}
