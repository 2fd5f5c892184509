// The order in which running machines change, and what an interrupted run has left on the others.
import { CORDON_MARK } from '../../cluster/nodes/cordon.ts';
import { named, readNodes } from '../../cluster/observe/read-kube.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView, runsEtcd } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { HOLD_CONFLIST_PATH } from '../../node/paths.ts';
import {
  type ClusterSpec,
  controlPlanes,
  isNode,
  loadBalancers,
  type MachineSpec,
  machinesOf,
} from '../../spec/types.ts';
import { isOlder } from '../../spec/versions/versions.ts';
import { returnToBalancers } from '../load-balancers/balancer-rotation.ts';
import { SERIAL_LANE, type Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import type { Backend } from './backend.ts';
import { changeStep } from './change.ts';
import { isExcluded, returnNode } from './out-of-service.ts';
import { hasStoppedManifests, restartApi } from './stop-api.ts';
import { inWorkerLanes } from './worker-lanes.ts';

/** Machines of an interrupted run come first: they count as planned down. The etcd leader comes last. Pure. */
export function inRollOrder(
  spec: ClusterSpec,
  observed: Observation,
  backend: Pick<Backend, 'isChanging'>,
  role: MachineSpec['role'],
): readonly MachineSpec[] {
  const view = clusterView(spec, observed);
  const hasBegun = ({ name }: MachineSpec) =>
    backend.isChanging(view.machine(name).facts) || view.machine(name).node?.cordonedFor === CORDON_MARK;
  const sorted = view.leaderLast(machinesOf(spec, role));
  return [...sorted.filter(hasBegun), ...sorted.filter((machine) => !hasBegun(machine))];
}

/** Changes the machines of a role: workers in batches, others one at a time. Pure. */
export function rollSteps(
  spec: ClusterSpec,
  observed: Observation,
  backend: Pick<Backend, 'isChanging' | 'changeOf'>,
  role: MachineSpec['role'],
): readonly Step[] {
  const stepsOf = (machine: MachineSpec, lane: string): readonly Step[] => {
    const change = backend.changeOf(spec, observed, machine);
    if (change === undefined) return [];
    const prepare: typeof change.prepare = async (ctx, tools) => {
      if (role === 'worker') await requireUpgradedControlPlanes(ctx, tools, spec);
      return change.prepare(ctx, tools);
    };
    return [changeStep(spec, observed, machine, { ...change, prepare }, lane), ...(change.after ?? [])];
  };
  const machines = inRollOrder(spec, observed, backend, role);
  return role === 'worker'
    ? inWorkerLanes(spec, machines, stepsOf)
    : machines.flatMap((one) => stepsOf(one, SERIAL_LANE));
}

/** No kubelet may be newer than any API server. Throws VERSION_SKEW. */
export async function requireUpgradedControlPlanes(ctx: Context, tools: Toolbox, spec: ClusterSpec): Promise<void> {
  const kube = await tools.kube(ctx);
  const nodes = await Promise.all(controlPlanes(spec).map(({ name }) => readNodes(kube, named(name))));
  const old = nodes.flat().filter(({ version }) => isOlder(version, spec.kubernetesVersion));
  if (old.length === 0) return;
  const names = old.map(({ name, version }) => `${name} (${version})`).join(', ');
  throw new QuorateError('VERSION_SKEW', `workers cannot be upgraded to ${spec.kubernetesVersion} before ${names}`, {
    hint: 'bring that control plane back and run the same command again, or remove it from the cluster',
  });
}

/** Brings back the machines that an interrupted run has left out of service, unless their change will. Pure. */
export function leftoverSteps(spec: ClusterSpec, observed: Observation, backend: Backend): readonly Step[] {
  const balancers = [
    ...loadBalancers(spec).map(({ name }) => observed.machines[name]?.facts?.backends ?? {}),
    ...Object.values(observed.machines).map(({ facts }) => facts?.endpoint?.nodeBackends ?? {}),
  ];
  return spec.machines.filter(isNode).flatMap((machine): Step[] => {
    const { name } = machine;
    const { facts, node, member } = clusterView(spec, observed).machine(name);
    const step = (isDue: unknown, id: string, title: string, run: Step['run']): Step[] =>
      isDue
        ? [{ id: `${name}/${id}`, lane: name, machine: name, title, why: 'left over from an interrupted run', run }]
        : [];
    const isMember = runsEtcd(spec, machine) ? member !== undefined : node !== undefined;
    const isOut = balancers.some((backends) => /DRAIN|MAINT|no check/.test(backends[name] ?? ''));
    // A later phase completes an unfinished change of the pod network.
    const isIdle = () => facts?.files[HOLD_CONFLIST_PATH] === undefined && !backend.changeOf(spec, observed, machine);
    const returnIt: Step['run'] = (ctx, tools) => returnNode(ctx, tools, name);
    return [
      ...step(hasStoppedManifests(facts) && isMember, 'start-api', 'start its API server again', (ctx, { fleet }) =>
        restartApi(ctx, fleet.machine(name)),
      ),
      ...step(isOut, 'rotation', 'put its API server back into the load balancers', (ctx, tools) =>
        returnToBalancers(ctx, tools, name),
      ),
      ...(node && isExcluded(node)
        ? step(
            facts && isIdle(),
            'return',
            'uncordon the node, and return it to the load balancers of Services',
            returnIt,
          )
        : step(node?.cordonedFor === CORDON_MARK && isIdle(), 'uncordon', 'uncordon the node', returnIt)),
    ];
  });
}
