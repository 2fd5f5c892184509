// A simulated cluster for tests that run single steps, and so need no module mocks. Pauses must move the clock.
import { expect } from 'vitest';
import type { Toolbox } from '../../../src/change/plan/toolbox.ts';
import { type Context, silentContext } from '../../../src/core/context.ts';
import { sleep } from '../../../src/core/time/wait.ts';
import { createFleet } from '../../../src/machines/fleet.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import type { ApiAnswer, ApiRequest } from '../api/kube-server.ts';
import { makeToolbox } from '../toolbox.ts';
import { directClient } from './client.ts';
import { SimulatedCluster } from './cluster.ts';
import { runControllers } from './controllers.ts';
import type { Host } from './host.ts';
import { builtCluster } from './start.ts';

const POLL_MS = 5_000;
const noTick = (): void => {};

/** Returns a function that makes copies of a cluster without add-ons, whose Nodes have no labels and no taints. */
export async function bareClusters(spec: ClusterSpec): Promise<(changes?: Partial<ClusterSpec>) => SimulatedCluster> {
  const built = await builtCluster(spec, noTick);
  for (const host of built.hosts) host.backdate();
  built.reconcile();
  built.objects.all = [];
  runControllers(built.objects, built.hosts);
  const state = built.save();
  return (changes) => {
    const cluster = new SimulatedCluster({ ...state, spec: { ...spec, ...changes } }, noTick);
    cluster.podsOutliveKubelet = true;
    return cluster;
  };
}

/** Waits for hosts that boot, and programs that start. */
export async function awaitStarts(cluster: SimulatedCluster): Promise<void> {
  const isStarting = (host: Host): boolean =>
    !host.state.isOff && (!host.isUp || Object.keys(host.state.processes).some((program) => !host.serves(program)));
  cluster.reconcile();
  while (cluster.hosts.some(isStarting)) {
    await sleep(POLL_MS, silentContext());
    cluster.reconcile();
  }
}

/** The quorum gate always passes, and is logged. A request while no API server runs fails the test. */
export function toolsFor(ctx: Context, cluster: SimulatedCluster): Toolbox {
  const answer = (request: ApiRequest): ApiAnswer => {
    cluster.reconcile();
    const server = cluster.hosts.find((host) => cluster.servesApi(host));
    if (server !== undefined) return cluster.answer(server, request);
    const text = `${request.method} ${request.path} while no API server runs`;
    // A step may catch the error.
    expect.soft(server, text).toBeDefined();
    throw new Error(text);
  };
  const kube = directClient(ctx, answer, true);
  return {
    ...makeToolbox(cluster.spec, () => expect.fail('single steps observe nothing')),
    fleet: createFleet(cluster.spec, () => cluster.driver),
    artifacts: async () => [],
    kube: async () => {
      if (!cluster.hasApi) await awaitStarts(cluster);
      return kube;
    },
    probe: async (_ctx, address) => {
      cluster.reconcile();
      return { ready: cluster.serverAt(address) !== undefined };
    },
    checkQuorumGate: async (_ctx, _what, { machine }) => cluster.api.did(`${machine}: gate`),
  };
}
