import type { V1Pod } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { describeLabelTaintDrift, labelTaintDrift, patchNode } from '../../cluster/nodes/nodes.ts';
import type { Observed } from '../../cluster/observed.ts';
import type { ObservedNode } from '../../cluster/observed-kube.ts';
import { drainActionFor, isDaemonSetPod, podsOnNode } from '../../cluster/pods/pods.ts';
import { isEvictedByTaints } from '../../cluster/pods/tolerations.ts';
import type { Context } from '../../core/context.ts';
import { findByName } from '../../core/per-object.ts';
import { isSameTaint, nodeLabels, nodeTaints, unwantedLabelsAndTaints } from '../../node/kubelet/node-labels.ts';
import { runScript } from '../../node/scripts/script.ts';
import { BOOTSTRAP_KUBELET_CONF_PATH, KUBELET_CONF_PATH } from '../../pki/names.ts';
import type { MachineSpec, Taint } from '../../spec/types.ts';
import { taintEvictionLines } from '../applications/explain-drain.ts';
import { awaitApplications } from '../applications/recovery.ts';
import { writersFreed } from '../fencing/evicted-writers.ts';
import { awaitNode, registerSteps } from '../machine/register-node.ts';
import type { Declared } from '../plan/irreversible.ts';
import type { Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { returnNode, takeOut } from './out-of-service.ts';
import removeBootstrapConfigScript from './remove-bootstrap-config.sh';

/** Sets the labels and taints that a kubelet may not set itself, and removes what the node joined with. */
export function labelAndTaintSteps(observed: Observed, machine: MachineSpec): Step[] {
  return [...nodeSteps(machine, observed), ...tokenSteps(machine, observed)];
}

function nodeSteps(machine: MachineSpec, observed: Observed): Step[] {
  const node = findByName(observed.kube?.nodes, machine.name);
  const reachable = observed.machines[machine.name]?.facts !== undefined;
  if (node === undefined && !reachable && observed.machines[machine.name]?.state !== 'absent') return [];
  const wrong = node === undefined ? undefined : labelTaintDrift(machine, node);
  if (node !== undefined && wrong === undefined) return [];
  const about = { lane: machine.name, machine: machine.name };
  return [
    ...registerSteps(observed, machine),
    {
      ...about,
      id: `${machine.name}/labels`,
      title: 'label and taint the node for its role',
      why: wrong === undefined ? 'the node registers during this run' : describeLabelTaintDrift(wrong),
      ...(node === undefined
        ? {}
        : {
            targets: [...(wrong?.missing ?? []), ...(wrong?.unwanted ?? [])].map((mark) => ({
              name: `${mark.includes(':') ? 'taint' : 'label'} ${mark}`,
              from: node.labels[mark] ?? node.taints.find(({ key, effect }) => `${key}:${effect}` === mark)?.value,
            })),
            explain: async (ctx, tools) =>
              taintEvictionLines(await podsToEvict(await tools.kube(ctx), machine, node.taints)),
            irreversible: (ctx, tools) => writersFreedByTaints(ctx, tools, machine, node.taints),
          }),
      run: (ctx, tools) => markNode(ctx, tools, machine),
    },
  ];
}

async function podsToEvict(
  kube: KubeClient,
  machine: MachineSpec,
  present: ObservedNode['taints'],
): Promise<readonly V1Pod[]> {
  return podsEvictedByTaints(kube, machine.name, newTaints(machine, present));
}

async function writersFreedByTaints(
  ctx: Context,
  tools: Pick<Toolbox, 'fleet' | 'kube'>,
  machine: MachineSpec,
  present: ObservedNode['taints'],
): Promise<readonly Declared[]> {
  const taints = newTaints(machine, present).filter(({ effect }) => effect === 'NoExecute');
  return taints.length === 0 ? [] : writersFreed(ctx, tools, machine.name, (pod) => isEvictedByTaints(pod, taints));
}

function newTaints(machine: MachineSpec, present: ObservedNode['taints']): readonly Taint[] {
  return nodeTaints(machine).filter((taint) => !present.some((one) => isSameTaint(one, taint)));
}

async function markNode(ctx: Context, tools: Toolbox, machine: MachineSpec): Promise<void> {
  // Polling for each node would slow down an API server that is still starting.
  await tools.kube(ctx);
  const node = await awaitNode(ctx, tools, machine.name);
  const kube = await tools.kube(ctx);
  const unwanted = unwantedLabelsAndTaints(machine, node?.labels);
  const mark = () =>
    patchNode(kube, machine.name, {
      labels: { ...nodeLabels(machine), ...Object.fromEntries(unwanted.labels.map((key) => [key, null])) },
      taints: nodeTaints(machine),
      withoutTaints: unwanted.taints,
      ...(machine.providerID === undefined ? {} : { providerID: machine.providerID }),
    });
  const pods = node === undefined ? [] : await podsToEvict(kube, machine, node.taints);
  if (node === undefined || pods.length === 0) return mark();
  // Evict the pods first: the taint would delete them at once, whereas evictions respect PodDisruptionBudgets.
  ctx.emit('note', { text: `${machine.name}: ${taintEvictionLines(pods).join('; ')}` });
  const taints = newTaints(machine, node.taints);
  const only = (pod: V1Pod) => isEvictedByTaints(pod, taints);
  const outage = { machine, what: 'taint the node', drain: { only, isNeeded: true, freesWriters: true } } as const;
  await takeOut(ctx, tools, outage);
  await mark();
  // The taint keeps the pods away, so those that find no other node are not waited for.
  await awaitApplications(ctx, tools, machine.name);
  await returnNode(ctx, tools, machine.name);
}

/**
 * Workers of earlier versions joined with a token. Like kubeadm, this removes its kubeconfig once the kubelet has its
 * own.
 */
function tokenSteps(machine: MachineSpec, observed: Observed): Step[] {
  const { facts } = observed.machines[machine.name] ?? {};
  if (facts?.files[BOOTSTRAP_KUBELET_CONF_PATH] === undefined) return [];
  return [
    {
      id: `${machine.name}/bootstrap-kubeconfig`,
      lane: machine.name,
      machine: machine.name,
      title: 'remove the used bootstrap kubeconfig',
      why: 'the kubelet has a certificate of its own',
      isImplied: 'follow-up',
      run: async (ctx, { fleet }) => {
        const args = [KUBELET_CONF_PATH, BOOTSTRAP_KUBELET_CONF_PATH];
        await runScript(ctx, fleet.machine(machine.name), removeBootstrapConfigScript, args);
      },
    },
  ];
}

/**
 * The node's pods that these taints would delete, including DaemonSet pods; the other pods are evicted first. Throws
 * KUBE_FAILED, API_UNREACHABLE.
 */
export async function podsEvictedByTaints(
  kube: KubeClient,
  node: string,
  taints: readonly Taint[],
): Promise<readonly V1Pod[]> {
  if (!taints.some(({ effect }) => effect === 'NoExecute')) return [];
  return (await podsOnNode(kube, node)).filter(
    (pod) => (drainActionFor(pod) !== 'skip' || isDaemonSetPod(pod)) && isEvictedByTaints(pod, taints),
  );
}
