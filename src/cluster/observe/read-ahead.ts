// etcd and the API need no facts, so an inspection reads them beside the machines. The facts then decide what counts.
import { once } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { etcdMachines } from '../../spec/types.ts';
import { observeCharts } from '../addons/charts/observe.ts';
import { observeBgpPassword } from '../addons/metallb/password.ts';
import { type EtcdTimeouts, readEtcd } from '../etcd/etcdctl.ts';
import type { ObservedEtcd } from '../etcd/types.ts';
import { connectKube } from '../kube/connect.ts';
import type { Observation } from '../observed.ts';
import type { ObservedKube } from '../observed-kube.ts';
import { readKube } from './read-kube.ts';

export type ApiReading = { readonly kube: ObservedKube } & Pick<Observation, 'charts' | 'bgpPassword'>;

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readApi(ctx: Context, fleet: Fleet): Promise<ApiReading> {
  const client = await connectKube(ctx, fleet);
  const [kube, charts, password] = await Promise.all([
    readKube(client, fleet.spec),
    fleet.spec.addons && observeCharts(ctx, client, fleet.spec),
    observeBgpPassword(ctx, fleet.spec, client),
  ]);
  return { kube, ...(charts && { charts }), ...password };
}

/** For one observation. Each function returns its reading, and repeats it only if it has failed. */
export interface ReadAhead {
  /** The machines that `etcd` asks. */
  readonly carriers: readonly Machine[];
  /** Of `etcd`, which does not ask these machines again. */
  readonly etcdTimeouts: EtcdTimeouts;
  etcd(): Promise<ObservedEtcd>;
  api(): Promise<ApiReading>;
}

/** Starts both readings. Call it while sharing, which ends those that nobody waits for. */
export function readAhead(ctx: Context, fleet: Fleet): ReadAhead {
  const carriers = etcdMachines(fleet.spec).map(({ name }) => fleet.machine(name));
  const etcdTimeouts: EtcdTimeouts = new Map();
  const etcd = once(() => readEtcd(ctx, carriers, [], etcdTimeouts));
  const ahead = { carriers, etcdTimeouts, etcd, api: once(() => readApi(ctx, fleet)) };
  void Promise.allSettled([ahead.etcd(), ahead.api()]);
  return ahead;
}
