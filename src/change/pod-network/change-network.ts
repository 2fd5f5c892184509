// Migrates one node to another pod network. Its pods are evicted or restarted; everything else keeps running.
import { placeOperator } from '../../cluster/cilium/operator-pods.ts';
import { type KubeClient, unlessMissing } from '../../cluster/kube/client.ts';
import { patchNode } from '../../cluster/nodes/nodes.ts';
import { readNodes } from '../../cluster/observe/read-kube.ts';
import { deletePod, hasPodNetworkIp, isMirrorPod, isReady, podName, podsOnNode } from '../../cluster/pods/pods.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { hostPort } from '../../core/network/host-port.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import { CILIUM_NODE_LABEL } from '../../node/addons/cilium/beside-flannel.ts';
import { CILIUM_START_MS } from '../../node/addons/cilium/start-time.ts';
import { CILIUM_CONFLIST_PATH, HOLD_CONFLIST_PATH, HOLD_PLUGIN_PATH } from '../../node/paths.ts';
import { renderScript, runScript } from '../../node/scripts/script.ts';
import { CILIUM_HEALTH_PORT } from '../../spec/network/ports.ts';
import { isNode, type MachineSpec, type ManagedPodNetwork } from '../../spec/types.ts';
import type { Change } from '../lifecycle/backend.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import holdNewPods from './hold-new-pods.sh';
import holdPods from './hold-pods.sh';
import keepFlannelAddress from './keep-flannel-address.sh';
import removeCilium from './remove-cilium.sh';

/** Pods of DaemonSets get their own grace period. */
const PODS_DEADLINE_MS = 600_000;
/** Only one agent compiles here, and its node stays drained until the wait ends. */
const REACHED_DEADLINE_MS = 180_000;

export function networkChange({ name }: MachineSpec, from: ManagedPodNetwork, to: ManagedPodNetwork): Change {
  return {
    id: 'pod-network',
    title: `migrate its pod network from ${from} to ${to}`,
    why: 'cluster.yaml has another pod network',
    drain: async () => ({ isNeeded: true }),
    // Until its agent is ready, its API server may not reach webhooks on other nodes.
    prepare: async () => ({ alsoStops: hasPodNetworkIp, isCutOff: true }),
    begin: async (ctx, tools) => ({
      apply: () => moveTo(ctx, tools, name, to),
      rollBack: () => moveTo(ctx, tools, name, from),
      former: from,
    }),
  };
}

/** Idempotent: safe to rerun after an interruption, in either direction. */
async function moveTo(ctx: Context, tools: Toolbox, name: string, network: ManagedPodNetwork): Promise<void> {
  const remote = tools.fleet.machine(name);
  await remote.writeFiles(ctx, [{ path: HOLD_PLUGIN_PATH, content: renderScript(holdPods), mode: 0o755 }]);
  await runScript(ctx, remote, holdNewPods);
  // Both networks give out the same addresses, so none may be in use.
  await endPods(ctx, tools, name);
  const isCilium = network === 'cilium';
  if (isCilium) await runScript(ctx, remote, keepFlannelAddress);
  const labels = Object.entries(CILIUM_NODE_LABEL).map(([key, value]) => [key, isCilium ? value : null]);
  await patchNode(await tools.kube(ctx), name, { labels: Object.fromEntries(labels) });
  if (isCilium) {
    await awaitAgent(ctx, tools, remote);
    await awaitReachable(ctx, tools, name);
  } else {
    await awaitNoAgent(ctx, tools, name);
    await runScript(ctx, remote, removeCilium);
  }
  await remote.exec(ctx, ['rm', '-f', HOLD_CONFLIST_PATH, HOLD_PLUGIN_PATH]);
}

/** Deletes the pods that a drain leaves. Their DaemonSets create new pods, which wait for the network. */
async function endPods(ctx: Context, tools: Toolbox, node: string): Promise<void> {
  const condition = `no pod of ${node} has an address`;
  await waitFor(ctx, { condition, deadlineMs: PODS_DEADLINE_MS, intervalMs: 1_000 }, async () => {
    const kube = await tools.kube(ctx);
    const pods = (await podsOnNode(kube, node)).filter((pod) => hasPodNetworkIp(pod) && !isMirrorPod(pod));
    for (const pod of pods) if (pod.metadata?.deletionTimestamp === undefined) await deletePod(kube, pod);
    return pods.length === 0 ? true : `still running: ${pods.map(podName).join(', ')}`;
  });
}

async function awaitAgent(ctx: Context, tools: Toolbox, remote: Machine): Promise<void> {
  const condition = `Cilium's agent on ${remote.name} is ready`;
  await waitFor(ctx, { condition, deadlineMs: CILIUM_START_MS, intervalMs: 1_000 }, async () => {
    const [agent] = await agentsOn(await tools.kube(ctx), remote.name);
    if (agent === undefined) return 'the agent has no pod';
    // The drain of a cluster's only node may have evicted the operator before it had created the agent's CRDs.
    await placeOperator(await tools.kube(ctx));
    if (!isReady(agent)) return `${podName(agent)} is not ready`;
    const { exitCode } = await remote.exec(ctx, ['test', '-e', CILIUM_CONFLIST_PATH], { allowFailure: true });
    return exitCode === 0 ? true : 'the agent has not written its CNI configuration';
  });
}

/** How many nodes check that they can reach a migrated node. */
const WITNESSES = 3;

/** Probes the agent's health endpoint. Some of the other nodes may still run flannel. */
async function awaitReachable(ctx: Context, tools: Toolbox, name: string): Promise<void> {
  const nodes = tools.fleet.spec.machines.filter((machine) => isNode(machine) && machine.name !== name);
  const ready = (await readNodes(await tools.kube(ctx))).flatMap((node) => (node.ready ? [node.name] : []));
  const witnesses = nodes.filter((machine) => ready.includes(machine.name)).slice(0, WITNESSES);
  const condition = `pods on other nodes reach the pods on ${name}`;
  await waitFor(ctx, { condition, deadlineMs: REACHED_DEADLINE_MS, intervalMs: 1_000 }, async () => {
    const address = await healthAddress(await tools.kube(ctx), name);
    if (address === undefined) return 'the agent has no health endpoint yet';
    const url = `http://${hostPort(address, CILIUM_HEALTH_PORT)}/hello`;
    const timeouts = ['--connect-timeout', String(scaled(3)), '--max-time', String(scaled(5))];
    const argv = ['curl', '-s', '-o', '/dev/null', '--noproxy', '*', ...timeouts, url];
    const unreachable = await mapLimit(witnesses, WITNESSES, async (witness) => {
      const { exitCode } = await tools.fleet.machine(witness.name).exec(ctx, argv, { allowFailure: true });
      return exitCode === 0 ? [] : [witness.name];
    });
    return unreachable.flat().length === 0 ? true : `unreachable from ${unreachable.flat().join(', ')}`;
  });
}

async function healthAddress(kube: KubeClient, node: string): Promise<string | undefined> {
  return (await kube.get('CiliumNode', { name: node })).spec?.health?.ipv4;
}

/** Also deletes the CiliumNode: while it exists, other agents keep tunnelling packets to the node. */
async function awaitNoAgent(ctx: Context, tools: Toolbox, name: string): Promise<void> {
  const condition = `Cilium's agent on ${name} has stopped`;
  await waitFor(ctx, { condition, deadlineMs: PODS_DEADLINE_MS, intervalMs: 500 }, async () =>
    (await agentsOn(await tools.kube(ctx), name)).length === 0 ? true : 'the agent pod still exists',
  );
  const kube = await tools.kube(ctx);
  await unlessMissing(kube.delete(`delete CiliumNode ${name}`, 'CiliumNode', { name }));
}

async function agentsOn(kube: KubeClient, node: string) {
  return (await podsOnNode(kube, node)).filter(({ metadata }) => metadata?.labels?.['k8s-app'] === 'cilium');
}
