// Before v1.32, `kubeadm upgrade apply` has no phases to skip. It writes its ConfigMaps and add-ons by itself.
import { type KubeClient, unlessMissing } from '../../../cluster/kube/client.ts';
import { mergePatch } from '../../../cluster/kube/resources.ts';
import type { Context } from '../../../core/context.ts';
import type { MachineSpec } from '../../../spec/types.ts';
import { isOlder } from '../../../spec/versions/versions.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { readAddons } from '../compare.ts';
import type { Obstacle } from '../comparison.ts';
import { CONFIG_MAPS, type Json, NAMESPACE } from '../config.ts';
import type { FormerState } from './state.ts';

export function hasApplyPhases(version: string): boolean {
  return !isOlder(version, 'v1.32.0');
}

/** Such a kubeadm installs each add-on whose ConfigMap exists, whatever its configuration says. Changes nothing. */
export async function returningAddons(kube: KubeClient, to: string): Promise<Obstacle[]> {
  if (hasApplyPhases(to)) return [];
  const { coreDns, proxy } = await readAddons(kube);
  const inUse = {
    coredns: coreDns && (coreDns.spec as Json).replicas !== 0,
    'kube-proxy': proxy && (proxy.status as Json | undefined)?.desiredNumberScheduled !== 0,
  };
  const obstacles: Obstacle[] = [];
  for (const [name, isInUse] of Object.entries(inUse)) {
    if (isInUse || !(await unlessMissing(kube.get('ConfigMap', { namespace: NAMESPACE, name })))) continue;
    const user = (await kube.list('Pod', { namespace: NAMESPACE })).items.find(({ spec }) =>
      spec?.volumes?.some((volume) =>
        [volume, ...(volume.projected?.sources ?? [])].some(({ configMap }) => configMap?.name === name),
      ),
    );
    const kubectl = `quorate kubectl -n ${NAMESPACE}`;
    const remove = `${kubectl} get configmap ${name} -o yaml > ${name}-configmap.yaml && ${kubectl} delete configmap ${name}`;
    obstacles.push({
      text: `you have removed or replaced ${name}, and kubeadm ${to} would install its own because the ConfigMap ${name} exists`,
      hint: user
        ? `the pod ${user.metadata?.name} mounts it: rename the ConfigMap in your chart or manifests, and delete the old one`
        : `no pod mounts it: ${remove}`,
    });
  }
  return obstacles;
}

export async function configMapsAtRisk(
  ctx: Context,
  tools: Toolbox,
  { role }: MachineSpec,
): Promise<FormerState['configMaps']> {
  if (role !== 'control-plane' || hasApplyPhases(tools.fleet.spec.kubernetesVersion)) return undefined;
  const kube = await tools.kube(ctx);
  const read = async (name: string) => {
    const data = (await unlessMissing(kube.get('ConfigMap', { namespace: NAMESPACE, name })))?.data;
    return data === undefined ? [] : [{ name, data }];
  };
  return (await Promise.all([CONFIG_MAPS.cluster.name, CONFIG_MAPS.kubelet.name, 'coredns'].map(read))).flat();
}

export async function restoreConfigMaps(
  ctx: Context,
  tools: Toolbox,
  saved: FormerState['configMaps'] = [],
): Promise<void> {
  for (const { name, data } of saved)
    await (await tools.kube(ctx)).patch(
      `restore ${name}`,
      'ConfigMap',
      { namespace: NAMESPACE, name },
      mergePatch({ data }),
    );
}
