import type { MachineFacts } from '../../../src/node/facts/facts.ts';
import { EMPTY_LAYOUT } from '../../../src/node/facts/layout.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { healthyCluster, type Seen } from '../../helpers/observed.ts';

export const NEW_HOST: Partial<MachineFacts> = {
  cluster: undefined,
  layout: EMPTY_LAYOUT,
  files: {},
  endpoint: undefined,
};

/** A healthy cluster, but for some facts of its machines. */
export async function clusterWith(
  spec: ClusterSpec,
  factsOf: (name: string) => Partial<MachineFacts> | undefined,
): Promise<Seen> {
  const healthy = await healthyCluster(spec);
  const machines = Object.values(healthy.machines).map((one) => [
    one.name,
    { ...one, facts: { ...one.facts, ...factsOf(one.name) } },
  ]);
  return { ...healthy, machines: Object.fromEntries(machines) };
}
