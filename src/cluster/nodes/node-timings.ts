import { type NodeLossTimings, nodeLossOfFlags } from '../../spec/settings/node-timings.ts';
import type { KubeClient } from '../kube/client.ts';

/** The longest that any control plane runs with. Undefined without their pods. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readNodeLossTimings(kube: KubeClient): Promise<NodeLossTimings | undefined> {
  const { items } = await kube.list('Pod', { namespace: 'kube-system', labelSelector: 'tier=control-plane' });
  const longest = (component: string, field: keyof NodeLossTimings) => {
    const containers = items.flatMap(({ spec }) => spec?.containers ?? []).filter(({ name }) => name === component);
    const values = containers.map(({ command = [], args = [] }) => {
      const flag = (name: string) =>
        [...command, ...args].findLast((arg) => arg.startsWith(`--${name}=`))?.split('=')[1];
      return nodeLossOfFlags(flag)[field];
    });
    return Math.max(...values);
  };
  const graceSeconds = longest('kube-controller-manager', 'graceSeconds');
  const tolerationSeconds = longest('kube-apiserver', 'tolerationSeconds');
  return Number.isFinite(graceSeconds + tolerationSeconds) ? { graceSeconds, tolerationSeconds } : undefined;
}
