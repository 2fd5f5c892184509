// What etcd and the API say, before any machine has been inspected. It is no verdict: that needs the probes.
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { connectKube } from '../kube/connect.ts';
import { clusterView } from '../view/view.ts';
import type { ReadAhead } from './read-ahead.ts';
import { readNodes } from './read-kube.ts';

export type EarlyFact =
  | { readonly of: 'etcd'; readonly voters: number; readonly silent: readonly string[]; readonly leader?: string }
  | { readonly of: 'endpoint'; readonly url: string; readonly isUsed: boolean }
  | { readonly of: 'nodes'; readonly nodes: number; readonly notReady: readonly string[] };

/** Calls `show` with each answer. What fails is left to the inspection, so this never throws. */
export async function readEarlyFacts(
  ctx: Context,
  fleet: Fleet,
  ahead: ReadAhead,
  show: (fact: EarlyFact) => void,
): Promise<void> {
  const { spec } = fleet;
  const ofEtcd = async (): Promise<void> => {
    const { members, leader } = clusterView(spec, { etcd: await ahead.etcd() });
    const voters = members.filter(({ isLearner }) => !isLearner);
    const silent = voters.flatMap(({ name, isUp }) => (isUp ? [] : name));
    show({ of: 'etcd', voters: voters.length, silent, leader: leader?.name });
  };
  const ofApi = async (): Promise<void> => {
    const kube = await connectKube(ctx, fleet);
    const nodes = await readNodes(kube);
    const { url, isRoundRobin } = spec.endpoint;
    if (!isRoundRobin) show({ of: 'endpoint', url, isUsed: new URL(kube.server).host === new URL(url).host });
    show({ of: 'nodes', nodes: nodes.length, notReady: nodes.flatMap(({ name, ready }) => (ready ? [] : name)) });
  };
  await Promise.allSettled([ofEtcd(), ofApi()]);
}
