// Phases that build what exercises begin with. An interrupted start begins again with new machines.

import type { Phase, Step } from '../../change/plan/step.ts';
import { prepareHost } from '../../change/up/prepare-host.ts';
import { startMachines } from '../../change/up/start-machines.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { controlPlanes, type MachineSpec } from '../../spec/types.ts';
import type { InitialFacts } from '../exercise.ts';
import { ORDERS_CONFIG_MAP } from '../goals.ts';
import { balancerOf } from '../scene.ts';
import { awaitControlPlane } from '../trials.ts';
import { startBalancer } from './balancer.ts';
import { installPodNetwork, kubeadmInit, kubeadmJoin, writeInitConfig } from './commands.ts';
import { newJoinSecrets } from './config.ts';
import { prepareForKubeadm, runOn } from './machine.ts';

/** Machines that are ready for kubeadm, with a load balancer in front. */
export const PREPARED_MACHINES: readonly Phase[] = [
  prepareHost,
  startMachines,
  {
    id: 'lab-machines',
    title: 'Install containerd and kubeadm',
    plan: (spec) => [
      ...controlPlanes(spec).map((machine) =>
        stepOn(machine, machine.name, 'prepare it for kubeadm', (ctx, { fleet }) =>
          prepareForKubeadm(ctx, fleet, machine),
        ),
      ),
      stepOn(balancerOf(spec), 'balancer', 'start HAProxy', (ctx, { fleet }) => startBalancer(ctx, fleet)),
    ],
  },
];

/** A cluster of three control planes, built by kubeadm. Its last step returns Notes. */
export function kubeadmCluster(): Phase {
  const secrets = newJoinSecrets();
  let caCertHash = '';
  return {
    id: 'lab-cluster',
    title: 'Build a cluster with kubeadm',
    plan: (spec) => {
      const [first, ...others] = controlPlanes(spec);
      if (first === undefined) return [];
      const lane = 'kubeadm';
      return [
        stepOn(first, lane, 'create the cluster', async (ctx, { fleet }) => {
          await writeInitConfig(ctx, fleet, first, secrets);
          caCertHash = await kubeadmInit(ctx, fleet, first);
        }),
        stepOn(first, lane, 'install the pod network', (ctx, { fleet }) => installPodNetwork(ctx, fleet, first)),
        ...others.map((machine) =>
          stepOn(machine, lane, 'join as a control plane', async (ctx, { fleet }) => {
            await kubeadmJoin(ctx, fleet, machine, secrets, caCertHash);
          }),
        ),
        stepOn(first, lane, 'store some data', async (ctx, { fleet }) => {
          await awaitControlPlane({ ctx, fleet });
          return storeOrders(ctx, fleet, first);
        }),
      ];
    },
  };
}

function stepOn<T>({ name }: MachineSpec, lane: string, title: string, run: StepRun<T>): Step<T> {
  return { id: `${name}/${title.replaceAll(' ', '-')}`, lane, machine: name, title, why: 'the lab needs it', run };
}

type StepRun<T> = Step<T>['run'];

async function storeOrders(ctx: Context, fleet: Fleet, { name }: MachineSpec): Promise<InitialFacts> {
  const create = `kubectl create configmap ${ORDERS_CONFIG_MAP} --from-literal=1=apples --from-literal=2=pears >/dev/null`;
  const read = `kubectl get configmap ${ORDERS_CONFIG_MAP} -o jsonpath='{.metadata.uid}'`;
  return { [ORDERS_CONFIG_MAP]: await runOn(ctx, fleet, name, `${create}\n${read}`) };
}
