// Before v1.32, `kubeadm upgrade apply` has no phases to skip. It writes its ConfigMaps and add-ons by itself.
import { unlessMissing } from '../../cluster/kube/client.ts';
import { mergePatch } from '../../cluster/kube/resources.ts';
import type { Context } from '../../core/context.ts';
import type { MachineSpec } from '../../spec/types.ts';
import { isOlder } from '../../spec/versions.ts';
import type { Toolbox } from '../toolbox.ts';
import { CONFIG_MAPS, NAMESPACE } from './config.ts';
import type { FormerState } from './upgrade-state.ts';

export function hasApplyPhases(version: string): boolean {
  return !isOlder(version, 'v1.32.0');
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
