// Whose pods move when several workers are lost.
import { imageReference } from '../../src/artifacts/catalog.ts';
import type { V1Pod } from '../../src/cluster/kube/api-types.ts';
import { isReady } from '../../src/cluster/pods/pods.ts';
import type { Context } from '../../src/core/context.ts';
import { sleep } from '../../src/core/time/wait.ts';
import { machinesOf } from '../../src/spec/types.ts';
import { deploymentAt, isAtHome } from '../../test/support/applications/home-pods.ts';
import { type Admin, adminOf } from '../../test/support/clients/admin.ts';
import { until } from '../../test/support/wait.ts';
import { endpointClient, openApi, read } from '../api.ts';
import { onMachines, providerOf } from '../machines.ts';
import { type Figures, say } from '../report.ts';
import { benchCluster } from '../spec.ts';
import type { Tool } from '../tool.ts';

const ZONE_NODES = 4;
const AWAY_SECONDS = 70;
const DROP = `table inet away {
  chain in { type filter hook prerouting priority -400; iifname host0 drop; }
  chain out { type filter hook postrouting priority 400; oifname host0 drop; }
}`;

export function measureEvictions(ctx: Context, tool: Tool): Promise<Figures> {
  return onMachines(ctx, benchCluster({ ...tool, machines: 3 + ZONE_NODES + 1 }), async (fleet) => {
    await (await tool.prepare(ctx, fleet))();
    return loseWorkers(adminOf(ctx, fleet));
  });
}

/** Needs five workers, and leaves four without power. */
export async function loseWorkers(admin: Admin): Promise<Figures> {
  const { ctx, fleet, kubectl, run } = admin;
  const workers = machinesOf(fleet.spec, 'worker');
  const [zone, names] = [workers.slice(0, ZONE_NODES), workers.map(({ name }) => name)];
  const api = await openApi(ctx, fleet);
  const pods = async () =>
    (await read<{ items: readonly V1Pod[] }>(endpointClient(api), '/api/v1/namespaces/default/pods')).items;
  const running = async () => (await pods()).filter((pod) => isReady(pod) && !pod.metadata?.deletionTimestamp);
  const oneEach = async () => {
    const found = await running();
    return found.length === names.length && found.every(isAtHome) ? found : undefined;
  };
  const image = imageReference('pause', fleet.spec.kubernetesVersion);
  await kubectl('label', 'nodes', '--overwrite', ...names.slice(0, ZONE_NODES), 'topology.kubernetes.io/zone=lost');
  await admin.apply(...names.map((name) => deploymentAt(name, { image })));
  const before = await until('each worker has its pod', oneEach, { everyMs: 1000 });

  say(`  all workers are unreachable for ${AWAY_SECONDS} s`);
  await Promise.all(names.map((name) => run(name, ['nft', '-f', '-'], DROP)));
  await sleep(AWAY_SECONDS * 1000, ctx);
  await Promise.all(names.map((name) => run(name, ['nft', 'delete', 'table', 'inet', 'away'])));
  // A pod that was evicted is replaced on the worker that returns first, so it may never be at home again.
  await kubectl('wait', 'nodes', '--all', '--for=condition=Ready', '--timeout=5m');
  const after = await until('all pods run', async () => {
    const found = await running();
    return found.length === names.length ? found : undefined;
  });
  const evicted = before.filter(({ metadata }) => !after.some((pod) => pod.metadata?.uid === metadata?.uid));
  for (const pod of after.filter((one) => !isAtHome(one))) await kubectl('delete', 'pod', pod.metadata?.name ?? '');
  await until('each worker has its pod', oneEach, { everyMs: 1000 });

  say(`  a zone of ${ZONE_NODES} workers loses power`);
  const lostMs = Date.now();
  await Promise.all(zone.map((machine) => providerOf(fleet).kill(ctx, fleet.spec, machine)));
  const seconds: number[] = [];
  const haveMoved = async () => {
    const moved = (await running()).filter((pod) => !isAtHome(pod)).length;
    while (seconds.length < moved) seconds.push((Date.now() - lostMs) / 1000);
    return moved === ZONE_NODES;
  };
  await until("the zone's pods run elsewhere", haveMoved, { everyMs: 500 });
  return {
    [`all workers are unreachable for ${AWAY_SECONDS} s: evicted pods, of ${names.length}`]: evicted.length,
    'a zone of four workers loses power: the first pod runs elsewhere, s': Math.min(...seconds),
    'and the last pod after the first, s': Math.max(...seconds) - Math.min(...seconds),
  };
}
