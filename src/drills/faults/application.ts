// Faults that applications feel: a gateway replica dies, a dead worker is fenced.
import { fenceNode, unfenceNode } from '../../change/fencing/fence-node.ts';
import { fencedBootOf } from '../../cluster/fencing/fence.ts';
import { readNode } from '../../cluster/observe/read-node.ts';
import { QuorateError } from '../../core/errors.ts';
import { runScript } from '../../node/scripts/script.ts';
import { gatewayReplicas } from '../probes/application.ts';
import { type Fault, forEachTarget } from './fault.ts';
import { powerOff } from './power.ts';
import killContainerScript from './scripts/kill-container.sh';

export const gatewayKill: Fault = {
  name: 'gateway-kill',
  title: (targets) => `the gateway replica on ${targets.join(', ')} gets SIGKILL`,
  inject: (ctx, tools, fault) =>
    forEachTarget(fault, async ({ name }) => {
      const pod = (await gatewayReplicas(await tools.kube(ctx))).find(({ spec }) => spec?.nodeName === name);
      const id = /[0-9a-f]{64}$/.exec(pod?.status?.containerStatuses?.[0]?.containerID ?? '')?.[0];
      if (id === undefined) throw new QuorateError('DRILL_FAULT_FAILED', `${name} has no ready gateway replica`);
      await runScript(ctx, tools.fleet.machine(name), killContainerScript, [id]);
    }),
  // The kubelet restarts the container.
  heal: async () => {},
};

export const powerOffAndFence: Fault = {
  name: 'power-off-fence',
  title: (targets) => `${targets.join(', ')} loses its power, and is fenced`,
  inject: async (ctx, tools, fault) => {
    await powerOff.inject(ctx, tools, fault);
    await forEachTarget(fault, async ({ name }) => {
      await fenceNode(ctx, tools, name, { confirm: async () => {} });
    });
  },
  heal: async (ctx, tools, fault) => {
    await powerOff.heal(ctx, tools, fault);
    await forEachTarget(fault, async ({ name }) => {
      if (fencedBootOf(await readNode(await tools.kube(ctx), name)) !== undefined) await unfenceNode(ctx, tools, name);
    });
  },
};
