// The order in which control planes join. Each stage finds out what an interrupted run has done already.

import type { Observation } from '../../cluster/observed.ts';
import { clusterView, runsEtcd } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { balancerWaitSteps } from '../load-balancers/external-balancer.ts';
import { SERIAL_LANE, type Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { requireEtcdConnections } from './join-connections.ts';

export interface JoinStage {
  /** The step's id, after the machine's name. */
  readonly id: string;
  why(machine: MachineSpec): string;
  run(ctx: Context, tools: Toolbox, machine: MachineSpec): Promise<void>;
}

/** A backend's part of a join. A stage that fails undoes its work. */
export interface JoinStages {
  /** Adds nothing to the cluster. */
  readonly prepare?: JoinStage & { readonly title: string };
  /** Adds a learner, and promotes it once it has caught up. */
  readonly member: JoinStage;
  /** Returns when the node and its API server are healthy. */
  readonly start: JoinStage;
  readonly finish?: Step;
}

/** All etcd members join, one at a time, before any API server starts: there are two only for seconds. Pure. */
export function joinSteps(
  spec: ClusterSpec,
  observed: Observation,
  machines: readonly MachineSpec[],
  { prepare, member, start, finish }: JoinStages,
): readonly Step[] {
  const step = (machine: MachineSpec, stage: JoinStage, title: string): Step => ({
    id: `${machine.name}/${stage.id}`,
    lane: SERIAL_LANE,
    machine: machine.name,
    title,
    why: stage.why(machine),
    run: (ctx, tools) => stage.run(ctx, tools, machine),
  });
  const view = clusterView(spec, observed);
  const learners = machines.filter((one) => runsEtcd(spec, one) && view.machine(one.name).member?.isLearner !== false);
  const planes = machines.filter(({ role }) => role === 'control-plane');
  const steps: readonly Step[] = [
    ...(prepare === undefined ? [] : machines.map((machine) => step(machine, prepare, prepare.title))),
    ...learners.map((machine) => ({
      ...step(machine, member, 'join etcd as a learner and be promoted'),
      disruption: { machine: machine.name, kind: 'promote' as const },
    })),
    ...planes.map((machine) => step(machine, start, 'start its API server, controller-manager and scheduler')),
    ...(finish === undefined ? [] : [finish]),
    ...balancerWaitSteps(spec, observed, planes),
  ];
  const [first, ...rest] = steps;
  if (first === undefined) return [];
  const run: Step['run'] = async (ctx, tools) => {
    await requireEtcdConnections(ctx, tools, observed, learners);
    return first.run(ctx, tools);
  };
  return [{ ...first, run }, ...rest];
}

/** The taint of a control plane would keep the machine's own pods from their volumes. Throws IMMUTABLE_CHANGE. */
export function refuseTaintedPromotions(promoted: readonly MachineSpec[]): void {
  const names = promoted.flatMap(({ name, takesWorkloads }) => (takesWorkloads ? [] : name));
  if (names.length === 0) return;
  const why = "a control plane's taint would keep the worker's pods away from it, and from their volumes";
  const changes = names.map((name) => ({ field: `role of ${name}`, was: 'worker', is: 'control-plane', why }));
  throw new QuorateError('IMMUTABLE_CHANGE', `role of ${names.join(', ')}: worker to control-plane: ${why}`, {
    hint: 'write in cluster.yaml, below spec: allowSchedulingOnControlPlanes: true',
    data: { changes },
  });
}
