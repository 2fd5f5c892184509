// After the last control plane: CoreDNS, kube-proxy, and the version in kubeadm's configuration.

import type { KubeClient } from '../../../cluster/kube/client.ts';
import { jsonPatch } from '../../../cluster/kube/resources.ts';
import { requireApi } from '../../../cluster/observed.ts';
import { isMember } from '../../../cluster/view/kubeadm-joins.ts';
import type { Context } from '../../../core/context.ts';
import { hasCode, QuorateError } from '../../../core/errors.ts';
import { waitFor } from '../../../core/time/wait.ts';
import { controlPlanes } from '../../../spec/types.ts';
import { requireUpgradedControlPlanes } from '../../lifecycle/roll.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { readAddons } from '../compare.ts';
import { type Json, NAMESPACE, readKubeadmConfig } from '../config.ts';
import { splitImage } from '../differences.ts';
import { runKubeadm } from '../host.ts';
import { imageOf, readNode, render, replaceCoreDns } from '../render.ts';
import { hasApplyPhases } from './without-phases.ts';

const ROLLOUT_DEADLINE_MS = 300_000;
const OTHER_PHASES = 'preflight,control-plane,kubeconfig,kubelet-config,bootstrap-token,addon,post-upgrade';

/**
 * kubeadm's own phase would reset a Corefile that has only other arguments, and drop every change to kube-proxy's
 * DaemonSet. So the Corefile stays, and kube-proxy gets only its new image. Throws ROLLED_BACK.
 */
export async function upgradeAddons(ctx: Context, tools: Toolbox): Promise<void> {
  const { fleet } = tools;
  const version = fleet.spec.kubernetesVersion;
  await requireUpgradedControlPlanes(ctx, tools, fleet.spec);
  if (!hasApplyPhases(version)) return;
  const observed = requireApi(await tools.observe(ctx, ['kube']), 'cannot upgrade the add-ons');
  const { name = '' } = controlPlanes(fleet.spec).find((machine) => isMember(observed, machine.name)) ?? {};
  const layout = observed.machines[name]?.facts?.layout;
  if (layout === undefined) throw new QuorateError('MACHINE_UNREACHABLE', 'no control plane is reachable');
  const node = await readNode(ctx, fleet.machine(name), layout);
  const kube = await tools.kube(ctx);
  const [config, { coreDns, proxy }] = await Promise.all([readKubeadmConfig(kube), readAddons(kube)]);
  const wanted = (await render(ctx, node, config)).objects.corednsdeployment;
  if (coreDns && wanted && !config.cluster.dns?.disabled) await upgradeCoreDns(ctx, kube, coreDns, wanted);
  if (proxy && !config.cluster.proxy?.disabled) await upgradeProxy(ctx, kube, proxy, version);
  // Last, because the version in kubeadm-config shows that this step is complete.
  await runKubeadm(ctx, node.host, [
    node.kubeadm,
    'upgrade',
    'apply',
    version,
    '--yes',
    `--skip-phases=${OTHER_PHASES}`,
  ]);
}

function specOf(object: Json): { readonly replicas?: number; readonly template: Json } {
  return object.spec as { template: Json };
}

async function upgradeCoreDns(ctx: Context, kube: KubeClient, running: Json, wanted: Json): Promise<void> {
  const { name, namespace, labels, annotations } = running.metadata as Json;
  const withSpec = (source: Json) => ({
    ...wanted,
    metadata: { name, namespace, labels, annotations },
    spec: { ...specOf(source), replicas: specOf(running).replicas },
  });
  await replaceCoreDns(kube, withSpec(wanted));
  const undo = () => replaceCoreDns(kube, withSpec(running));
  await awaitRollout(ctx, 'CoreDNS', imageOf(specOf(wanted).template), undo, async () => {
    const { metadata, spec, status = {} } = await kube.get('Deployment', { namespace: NAMESPACE, name: 'coredns' });
    const counts = [status.replicas, status.updatedReplicas, status.availableReplicas];
    return status.observedGeneration === metadata?.generation && counts.every((pods = 0) => pods === spec?.replicas);
  });
}

async function upgradeProxy(ctx: Context, kube: KubeClient, running: Json, version: string): Promise<void> {
  const place = { namespace: NAMESPACE, name: 'kube-proxy' };
  const setImage = (value: string) =>
    kube.patch(
      'update the DaemonSet kube-proxy',
      'DaemonSet',
      place,
      jsonPatch([{ op: 'replace', path: '/spec/template/spec/containers/0/image', value }]),
    );
  const former = imageOf(specOf(running).template);
  const image = `${splitImage(former).repository}:${version}`;
  const { numberUnavailable: broken = 0 } = running.status as { numberUnavailable?: number };
  await setImage(image);
  // It goes on node by node, and stops by itself at a node where the new pod fails.
  await awaitRollout(
    ctx,
    'kube-proxy',
    image,
    () => setImage(former),
    async () => {
      const { metadata, spec, status } = await kube.get('DaemonSet', place);
      // A selector that matches no node is how Calico's eBPF mode turns kube-proxy off.
      if (spec?.updateStrategy?.type === 'OnDelete' || status?.desiredNumberScheduled === 0) return true;
      const isNew = status?.observedGeneration === metadata?.generation && (status?.updatedNumberScheduled ?? 0) > 0;
      const isDone =
        status?.updatedNumberScheduled === status?.desiredNumberScheduled && (status?.numberUnavailable ?? 0) <= broken;
      return isNew && (isDone || (status?.updatedNumberScheduled ?? 0) > broken + PROOF_PODS);
    },
  );
}

/** With so many new kube-proxy pods, the image works. */
const PROOF_PODS = 5;

async function awaitRollout(
  ctx: Context,
  name: string,
  image: string,
  undo: () => Promise<unknown>,
  isDone: () => Promise<boolean>,
): Promise<void> {
  const options = { condition: `${name} runs ${image}`, deadlineMs: ROLLOUT_DEADLINE_MS, intervalMs: 1_000 };
  try {
    await waitFor(ctx, options, async () => (await isDone()) || 'its new pods are not ready');
  } catch (error) {
    if (ctx.signal.aborted || !hasCode(error, 'WAIT_TIMED_OUT')) throw error;
    await undo();
    throw new QuorateError(
      'ROLLED_BACK',
      `the pods of ${name} did not become ready with ${image}; ${name} was rolled back`,
      {
        hint: 'see why: kubectl -n kube-system get events; then run the same command again',
      },
    );
  }
}
