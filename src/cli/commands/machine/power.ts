// What `quorate machine start`, `stop` and `kill` share.

import { type ChangeSettings, changeCluster } from '../../../change/engine/change-cluster.ts';
import { quorumRiskOfStopping } from '../../../change/engine/gate.ts';
import { machineNamed } from '../../../change/open/open-cluster.ts';
import { type DriverOptions, openFleet } from '../../../change/open/open-fleet.ts';
import { startHosts } from '../../../change/power/shutdown/start-hosts.ts';
import {
  type SkippedMachine,
  type StopOptions,
  type StopReport,
  stopMachines,
} from '../../../change/power/shutdown/stop-machines.ts';
import { observe } from '../../../cluster/observe/observe.ts';
import { mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import { FAMILIES } from '../../../core/error-codes.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { type ClusterSpec, servesApi } from '../../../spec/types.ts';
import type { Result, Session } from '../../command.ts';

export type PowerVerb = 'start' | 'stop' | 'kill';

export interface PowerOptions extends DriverOptions, StopOptions {}

export interface PowerReport extends StopReport {
  readonly verb: PowerVerb;
}

/**
 * Starts, stops or kills machines; without names all of them. Throws MACHINE_NOT_FOUND, SPEC_UNSUPPORTED, the errors of
 * stopMachines, and MACHINE_FAILED after all have been tried.
 */
export function powerMachines(
  ctx: Context,
  spec: ClusterSpec,
  verb: PowerVerb,
  names: readonly string[],
  options: PowerOptions,
): Promise<PowerReport> {
  const fleet = openFleet(ctx, spec, options);
  const { provider } = fleet;
  if (verb === 'kill' && provider === undefined) {
    throw new QuorateError('SPEC_UNSUPPORTED', `quorate did not create the machines of cluster ${spec.name}`, {
      hint: `to shut a host down: quorate machine stop ${names.join(' ')}`,
    });
  }
  const machines = names.length === 0 ? spec.machines : [...new Set(names)].map((name) => machineNamed(fleet, name));
  const taken = machines.map(({ name }) => name);
  // Like a real power failure, this may happen at any time, even during an `up`.
  const settings: ChangeSettings = { verb: `machine ${verb}`, isMinor: verb === 'kill', changes: taken };
  return changeCluster(ctx, spec, settings, async ({ description }) => {
    if (verb === 'stop') {
      const report = await stopMachines(ctx, fleet, machines, { ...options, description });
      // The driver knows that these machines still run. Of a host, that is only unknown.
      if (provider !== undefined && report.skipped !== undefined) throw notStopped(report.skipped);
      return { verb, ...report };
    }
    if (provider === undefined) return { verb, ...(await startHosts(ctx, spec, taken)) };
    if (verb === 'kill' && machines.some(servesApi)) {
      ctx.emit('note', { text: 'checking whether etcd keeps its quorum' });
      const observed = await observe(ctx, fleet, { parts: ['etcd', 'kube', 'paths'] });
      const risk = quorumRiskOfStopping(spec, observed, taken);
      if (risk !== undefined) await options.confirm(risk);
    }
    if (verb === 'start') await provider.prepareHost(ctx, spec);
    // All at once, so that a failure leaves none of the others half started.
    await mapLimit(machines, machines.length, async (machine) => {
      await provider[verb](ctx, spec, machine);
      ctx.emit('machine.changed', { machine: machine.name, state: verb === 'start' ? 'running' : 'killed' });
    });
    return { verb, machines: taken };
  });
}

function notStopped(machines: readonly SkippedMachine[]): QuorateError {
  const text = machines.map(({ name, reason }) => `${name} did not stop: ${reason}`).join('; ');
  const hint = `to cut the power: quorate machine kill ${machines.map(({ name }) => name).join(' ')}`;
  return new QuorateError('MACHINE_FAILED', text, { hint });
}

export async function runPower(
  session: Session,
  verb: PowerVerb,
  names: readonly string[],
  done: string,
): Promise<Result> {
  const { timeoutMs } = session.options;
  const startMs = Date.now();
  const endMs = timeoutMs === undefined ? undefined : startMs + timeoutMs;
  const confirm = (risk: string) => session.confirm('Continue?', { warnings: [risk] });
  const report = await powerMachines(session.ctx, await session.spec(), verb, names, { confirm, endMs });
  const exitCode = report.skipped === undefined ? 0 : FAMILIES.incomplete;
  return { data: report, text: (theme) => renderPower(report, done, theme), exitCode };
}

function renderPower(report: PowerReport, done: string, { style, glyphs }: Theme): string {
  const { machines, skipped = [], backup, startBefore } = report;
  return [
    ...(machines.length === 0 ? [] : [`${style.green(glyphs.ok)} ${done}: ${machines.join(', ')}`]),
    ...skipped.map(({ name, reason }) => style.yellow(`${glyphs.warning} ${name} may not have ${done}: ${reason}`)),
    ...(backup === undefined ? [] : [`  backup: ${backup}`]),
    ...(startBefore === undefined
      ? []
      : [`  start again before ${startBefore.slice(0, 10)}, when the first certificate expires`]),
  ].join('\n');
}
