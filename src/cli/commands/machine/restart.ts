import { Argument, Option } from 'commander';
import { type ChangeOptions, changeCluster } from '../../../change/engine/change-cluster.ts';
import { restartPhase } from '../../../change/lifecycle/restart-component.ts';
import { machineNamed, openCluster } from '../../../change/open/open-cluster.ts';
import type { ControlPlaneComponent } from '../../../cluster/advice/restart.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { STATIC_PODS } from '../../../machines/log.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { confirmPlan } from '../../change.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';

export const command: CommandDefinition = {
  kind: 'ComponentRestart',
  description:
    'Restarts one component of the control plane, and waits until it serves again. etcd and the API server restart only if etcd keeps its quorum, after leadership and clients have moved away. A second manifest of the static pod is moved to /root. Other pods keep running. It needs no API server.',
  examples: [
    ['quorate machine restart cp2 --component etcd', 'a member that hangs'],
    ['quorate machine restart cp1 --component kube-apiserver', 'also restores the default RBAC roles'],
  ],
  takes: ['cluster', 'act'],
  arguments: [new Argument('<machine>', 'its name')],
  options: [new Option('--component <name>', 'what to restart').choices(STATIC_PODS)],
};

export interface RestartReport {
  readonly cluster: string;
  readonly machine: string;
  readonly component: ControlPlaneComponent;
  readonly durationMs: number;
}

/** Throws MACHINE_NOT_FOUND, MACHINE_UNREACHABLE, MACHINE_UNFIT, and the errors of changeCluster. */
export function restartComponent(
  ctx: Context,
  spec: ClusterSpec,
  { machine, component }: Pick<RestartReport, 'machine' | 'component'>,
  options: ChangeOptions,
): Promise<RestartReport> {
  return changeCluster(ctx, spec, { ...options, verb: 'machine restart' }, async ({ apply }) => {
    const cluster = await openCluster(ctx, spec, options);
    const phases = [restartPhase(machineNamed(cluster.fleet, machine), component)];
    const { report } = await apply(cluster, { phases, mode: 'repair' });
    return { cluster: spec.name, machine, component, durationMs: report.durationMs };
  });
}

export async function run(
  session: Session,
  { args: [machine], options }: Invocation<{ readonly component?: ControlPlaneComponent }, [machine: string]>,
): Promise<Result> {
  const { component } = options;
  if (component === undefined)
    throw new QuorateError('USAGE', `--component is missing: it is one of ${STATIC_PODS.join(', ')}`, {
      hint: `to restart the whole machine: quorate machine reboot ${machine}`,
    });
  const confirm = confirmPlan(session);
  const report = await restartComponent(session.ctx, await session.spec(), { machine, component }, { confirm });
  return {
    data: report,
    text: ({ style, glyphs }) => `${style.green(glyphs.ok)} restarted ${component} on ${machine}`,
  };
}
