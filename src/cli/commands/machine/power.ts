// What `quorate machine start`, `stop` and `kill` share.

import { type ChangeSettings, changeCluster } from '../../../change/change-cluster.ts';
import { quorumRiskOfStopping } from '../../../change/engine/gate.ts';
import { leaveBalancer } from '../../../change/machine/external-balancer.ts';
import { type DriverOptions, machineNamed, openFleet } from '../../../change/open-cluster.ts';
import { observe } from '../../../cluster/observe/observe.ts';
import { mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import type { MachineProvider } from '../../../machines/machine.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { Result, Session } from '../../command.ts';

export type PowerVerb = 'start' | 'stop' | 'kill';

export interface PowerOptions extends DriverOptions {
  /** Asked when etcd would lose its quorum; throws to decline. */
  readonly confirm: (risk: string) => Promise<void>;
}

export interface PowerReport {
  readonly verb: PowerVerb;
  readonly machines: readonly string[];
}

const STATE_AFTER: Record<PowerVerb, string> = { start: 'running', stop: 'stopped', kill: 'killed' };

/**
 * Starts, stops or kills machines that quorate made; without names all of them. Throws MACHINE_NOT_FOUND,
 * SPEC_UNSUPPORTED for other machines, and MACHINE_FAILED after all have been tried.
 */
export function powerMachines(
  ctx: Context,
  spec: ClusterSpec,
  verb: PowerVerb,
  names: readonly string[],
  options: PowerOptions,
): Promise<PowerReport> {
  const fleet = openFleet(ctx, spec, options);
  const provider = providerOf(fleet);
  const machines = names.length === 0 ? spec.machines : names.map((name) => machineNamed(fleet, name));
  const taken = machines.map(({ name }) => name);
  // Like a real power failure, this may happen at any time, even during an `up`.
  const settings: ChangeSettings = { verb: `machine ${verb}`, isMinor: verb === 'kill' };
  return changeCluster(ctx, spec, settings, async () => {
    if (verb !== 'start' && machines.some(({ role, etcd }) => role !== 'worker' || etcd)) {
      ctx.emit('note', { text: 'checking whether etcd keeps its quorum' });
      const observed = await observe(ctx, fleet, { parts: ['etcd', 'kube', 'paths'] });
      const risk = quorumRiskOfStopping(spec, observed, taken);
      if (risk !== undefined) await options.confirm(risk);
      if (verb === 'stop') await leaveBalancer(ctx, fleet, observed, taken);
    }
    if (verb === 'start') await provider.prepareHost(ctx, spec);
    // All at once, so that a failure leaves none of the others half started.
    await mapLimit(machines, machines.length, async (machine) => {
      await provider[verb](ctx, spec, machine);
      ctx.emit('machine.changed', { machine: machine.name, state: STATE_AFTER[verb] });
    });
    return { verb, machines: taken };
  });
}

function providerOf({ provider, spec }: Fleet): MachineProvider {
  if (provider) return provider;
  throw new QuorateError('SPEC_UNSUPPORTED', `quorate did not create the machines of cluster ${spec.name}`, {
    hint: 'start and stop them where you manage them',
  });
}

export async function runPower(
  session: Session,
  verb: PowerVerb,
  names: readonly string[],
  done: string,
): Promise<Result> {
  const confirm = (risk: string) => session.confirm('Continue?', { warnings: [risk] });
  const report = await powerMachines(session.ctx, await session.spec(), verb, names, { confirm });
  const text = `${done}: ${report.machines.join(', ')}`;
  return { data: report, text: ({ style, glyphs }) => `${style.green(glyphs.ok)} ${text}` };
}
