// Faults inside a machine: a script in scripts/ injects and heals them. If quorate dies, a watchdog timer on the
// machine heals the fault.
import type { Toolbox } from '../../change/plan/toolbox.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { lastLine } from '../../core/text.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { FileContent } from '../../machines/machine.ts';
import { UNITS_DIR } from '../../node/paths.ts';
import { renderScript, runScript, type ScriptConstants } from '../../node/scripts/script.ts';
import type { MachineSpec } from '../../spec/types.ts';
import { type ActiveFault, type Fault, type FaultOptions, forEachTarget } from './fault.ts';
import component from './scripts/lib/component.sh';
import device from './scripts/lib/device.sh';
import faultLibrary from './scripts/lib/fault.sh';
import load from './scripts/lib/load.sh';
import member from './scripts/lib/member.sh';
import operator from './scripts/lib/operator.sh';
import packets from './scripts/lib/packets.sh';

const LIBRARY = { component, device, fault: faultLibrary, load, member, operator, packets };
/** This directory survives a reboot, because some faults do. */
const FAULTS_DIR = '/var/lib/quorate/drills';
const SCRIPT_TIMEOUT_MS = 120_000;

export interface ScriptFault extends Pick<Fault, 'name' | 'title' | 'isPreparationFelt'> {
  /** Shell functions that ./scripts/lib/fault.sh runs. */
  readonly script: string;
  /** Script variables in addition to the variables that all faults get. */
  readonly variables?: (machine: MachineSpec, fault: ActiveFault, fleet: Fleet) => ScriptConstants;
}

/** A fault whose script has extra functions to call while the fault is active. */
export interface ScriptedFault extends Fault {
  /** Throws DRILL_FAULT_FAILED if the machine has been healed. */
  run(ctx: Context, tools: Toolbox, fault: ActiveFault, machine: string, what: string): Promise<void>;
}

export function scriptFault({ script, variables, ...about }: ScriptFault): ScriptedFault {
  const render = (machine: MachineSpec, fault: ActiveFault, fleet: Fleet) => {
    const own = { FAULT_ID: fault.id, FAULT_DIR: faultDirectory(fault), WATCHDOG_SECONDS: fault.watchdogSeconds };
    return renderScript(script, { ...variables?.(machine, fault, fleet), ...own }, LIBRARY);
  };
  const runOn = async (ctx: Context, { fleet }: Toolbox, fault: ActiveFault, machine: MachineSpec, what: string) => {
    const text = render(machine, fault, fleet);
    const options = { allowFailure: true, timeoutMs: SCRIPT_TIMEOUT_MS };
    const { exitCode, stdout, stderr } = await runScript(ctx, fleet.machine(machine.name), text, [what], options);
    if (exitCode === 0) return;
    const reason = lastLine(stderr) || lastLine(stdout) || `exit code ${exitCode}`;
    throw new QuorateError('DRILL_FAULT_FAILED', `${machine.name}: ${reason}`);
  };
  const whyNot = (ctx: Context, tools: Toolbox, targets: readonly MachineSpec[], options: FaultOptions) => {
    const planned = { id: 'planned', targets, options, watchdogSeconds: 0 };
    return findSkipReason(ctx, tools, targets, (machine) => render(machine, planned, tools.fleet));
  };
  return {
    ...about,
    ...(/^why_not\(\)/m.test(script) ? { whyNot } : {}),
    prepare: (ctx, tools, fault) =>
      forEachTarget(fault, async (machine) => {
        const healing = {
          path: `${faultDirectory(fault)}/heal.sh`,
          content: render(machine, fault, tools.fleet),
          mode: 0o700,
        };
        await tools.fleet.machine(machine.name).writeFiles(ctx, [healing, ...watchdogFiles(fault, healing.path)]);
        await runOn(ctx, tools, fault, machine, 'prepare');
      }),
    inject: (ctx, tools, fault) => forEachTarget(fault, (machine) => runOn(ctx, tools, fault, machine, 'inject')),
    heal: (ctx, tools, fault) => forEachTarget(fault, (machine) => runOn(ctx, tools, fault, machine, 'heal')),
    run: (ctx, tools, fault, name, what) =>
      forEachTarget({ ...fault, targets: fault.targets.filter((machine) => machine.name === name) }, (machine) =>
        runOn(ctx, tools, fault, machine, what),
      ),
  };
}

export function faultDirectory({ id }: ActiveFault): string {
  return `${FAULTS_DIR}/${id}`;
}

/** The first non-empty output of the script's `why_not` function on any machine. */
export async function findSkipReason(
  ctx: Context,
  { fleet }: Toolbox,
  targets: readonly MachineSpec[],
  scriptFor: (machine: MachineSpec) => string,
): Promise<string | undefined> {
  for (const machine of targets) {
    const remote = fleet.machine(machine.name);
    const { stdout } = await runScript(ctx, remote, scriptFor(machine), ['why_not'], { allowFailure: true });
    if (stdout.trim() !== '') return `${machine.name}: ${stdout.trim()}`;
  }
  return undefined;
}

/** The watchdog units. Once the timer starts, the healing script runs every ten seconds until it succeeds. */
function watchdogFiles(fault: ActiveFault, script: string): readonly FileContent[] {
  const path = `${UNITS_DIR}/quorate-drill-${fault.id}`;
  const service = `[Unit]
Description=quorate: undo what a drill has done
ConditionPathExists=${script}
StartLimitIntervalSec=0

[Service]
ExecStart=/bin/sh ${script} heal itself
Restart=on-failure
RestartSec=10s
`;
  const timer = `[Unit]
Description=quorate: undo the fault of a drill if the operator does not

[Timer]
OnActiveSec=${fault.watchdogSeconds}s
AccuracySec=100ms
RemainAfterElapse=no
`;
  return [
    { path: `${path}.service`, content: service, mode: 0o644 },
    { path: `${path}.timer`, content: timer, mode: 0o644 },
  ];
}
