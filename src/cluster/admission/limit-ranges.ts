// LimitRanger quotes the bound that a pod violates, but not the object that has it (plugin/pkg/admission/limitranger).
import type { KubeClient } from '../kube/client.ts';

const BOUNDS = [
  ['min', /minimum (\S+) usage per (\w+) is ([\w.]*\w)/],
  ['max', /maximum (\S+) usage per (\w+) is ([\w.]*\w)/],
  ['maxLimitRequestRatio', /(\S+) max limit to request ratio per (\w+) is ([\w.]*\w)/],
] as const;

/** The name of the LimitRange that a rejection is about. Throws the errors of KubeClient. */
export async function limitRangeIn(kube: KubeClient, said: string, namespace: string): Promise<string | undefined> {
  for (const [bound, pattern] of BOUNDS) {
    const [, resource = '', type, amount] = pattern.exec(said) ?? [];
    if (amount === undefined) continue;
    const { items } = await kube.list('LimitRange', { namespace });
    const has = items.find(({ spec }) =>
      spec?.limits.some((one) => one.type === type && one[bound]?.[resource] === amount),
    );
    return has?.metadata?.name;
  }
  return undefined;
}
