// Registers a node again whose object was deleted while its machine runs.

import type { V1Pod } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { named, readNodes } from '../../cluster/observe/read-kube.ts';
import type { Observed } from '../../cluster/observed.ts';
import type { ObservedNode } from '../../cluster/observed-kube.ts';
import { deletePod, podName, podsOnNode } from '../../cluster/pods/pods.ts';
import type { Context } from '../../core/context.ts';
import { waitFor } from '../../core/time/wait.ts';
import { type Fleet, pauseFor } from '../../machines/fleet.ts';
import { podNetworkOf } from '../../node/addons/cni.ts';
import { runScript } from '../../node/scripts/script.ts';
import { KUBELET_SERVER_LINK } from '../../pki/names.ts';
import type { MachineSpec } from '../../spec/types.ts';
import type { Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { signalProgram } from './processes.ts';
import registerAgainScript from './register-again.sh';

/** Registering takes seconds, on a busy host a minute. All nodes of a new cluster register at once. */
export function registrationWait(fleet: Fleet): { readonly deadlineMs: number; readonly intervalMs: number } {
  return { deadlineMs: 180_000 + 3_000 * fleet.machines.length, intervalMs: pauseFor(fleet, 700) };
}

export function registerSteps({ kube, machines }: Observed, { name }: MachineSpec): readonly Step[] {
  const facts = machines[name]?.facts;
  const isRunning = facts?.units['kubelet.service']?.active === true;
  const isKnown = kube === undefined || kube.nodes.some((node) => node.name === name);
  if (isKnown || !isRunning || facts.certificates[KUBELET_SERVER_LINK.path] === undefined) return [];
  return [
    {
      id: `${name}/register`,
      lane: name,
      machine: name,
      title: 'register the node again: restart its kubelet and pod network',
      why: 'its kubelet is running, but its Node object was deleted',
      explain: async (ctx, tools) => {
        const names = (await strandedPods(await tools.kube(ctx), name)).map(podName);
        return names.length === 0 ? [] : [`replaces pods that lost their addresses with the node: ${names.join(', ')}`];
      },
      run: (ctx, tools) => register(ctx, tools, name),
    },
  ];
}

/**
 * Restarts the kubelet, which registers only at startup. The new Node gets another pod subnet, which the network agent
 * also reads only at startup. No pod may get an address before that.
 */
async function register(ctx: Context, tools: Toolbox, name: string): Promise<void> {
  const machine = tools.fleet.machine(name);
  const { agent } = podNetworkOf(tools.fleet.spec);
  await runScript(ctx, machine, registerAgainScript, agent ? [agent.conflist] : [], { timeoutMs: 60_000 });
  await awaitNode(ctx, tools, name);
  if (agent !== undefined) await signalProgram(ctx, machine, 'TERM', agent.process);
  const kube = await tools.kube(ctx);
  for (const pod of await strandedPods(kube, name)) await deletePod(kube, pod);
}

/** Throws WAIT_TIMED_OUT. */
export async function awaitNode(
  ctx: Context,
  tools: Pick<Toolbox, 'fleet' | 'startingKube'>,
  name: string,
): Promise<ObservedNode | undefined> {
  const condition = `node ${name} has registered`;
  let found: ObservedNode | undefined;
  await waitFor(ctx, { condition, ...registrationWait(tools.fleet) }, async () => {
    const nodes = await readNodes(await tools.startingKube(ctx), named(name));
    found = nodes.find((node) => node.name === name);
    return found === undefined ? 'the API has no such node' : true;
  });
  return found;
}

/** Pods with addresses of the deleted node. Kubernetes deletes them after a minute, without respecting budgets. */
async function strandedPods(kube: KubeClient, node: string): Promise<readonly V1Pod[]> {
  const pods = await podsOnNode(kube, node);
  return pods.filter(({ spec, metadata }) => spec?.hostNetwork !== true && metadata?.deletionTimestamp === undefined);
}
