// False alarms: whether a healthy node leaves Ready, or loses a pod, while something else fails.
import { availableParallelism } from 'node:os';
import { imageReference } from '../../src/artifacts/catalog.ts';
import type { V1Node, V1Pod } from '../../src/cluster/kube/api-types.ts';
import { isMirrorPod } from '../../src/cluster/pods/pods.ts';
import type { Context } from '../../src/core/context.ts';
import { sleep } from '../../src/core/time/wait.ts';
import type { Fleet } from '../../src/machines/fleet.ts';
import { nodeLossOf } from '../../src/spec/settings/node-timings.ts';
import { type MachineSpec, machinesOf } from '../../src/spec/types.ts';
import { adminOf } from '../../test/support/clients/admin.ts';
import { type Api, endpointClient, openApi, read } from '../api.ts';
import { watchFinish } from '../finish-line.ts';
import { onMachines, providerOf } from '../machines.ts';
import { type Figures, say } from '../report.ts';
import { findPlanes, gatherLeases, moveEtcdLeader } from '../roles.ts';
import { benchCluster } from '../spec.ts';
import type { Tool } from '../tool.ts';

export function measureHeartbeats(ctx: Context, tool: Tool): Promise<Figures> {
  return onMachines(ctx, benchCluster({ ...tool, isDemo: true }), async (fleet) => {
    await (await tool.prepare(ctx, fleet))();
    return disturb(ctx, fleet);
  });
}

async function disturb(ctx: Context, fleet: Fleet): Promise<Figures> {
  const { spec } = fleet;
  const [api, provider, { run, kubectl }] = [await openApi(ctx, fleet), providerOf(fleet), adminOf(ctx, fleet)];
  const on = (machines: readonly MachineSpec[], script: string) =>
    Promise.all(machines.map(({ name }) => run(name, ['sh', '-c', script])));
  const figures: Record<string, number> = {};
  const during = async (title: string, event: () => Promise<unknown>, lost?: MachineSpec) => {
    say(`  ${title}`);
    const rows = await watchNodes(api, lost?.name, async () => {
      await event();
      if (lost === undefined) await watchFinish(ctx, fleet);
      // A new controller manager needs its lease first.
      await sleep((20 + nodeLossOf(spec).graceSeconds) * 1000, ctx);
    });
    say(`    ${Object.values(rows).join(', ')}`);
    for (const [row, value] of Object.entries(rows)) figures[`${title}: ${row}`] = value;
  };
  // Pods with the default toleration.
  await kubectl(
    'create',
    'deployment',
    'idle',
    '--replicas=4',
    `--image=${imageReference('pause', spec.kubernetesVersion)}`,
  );
  await kubectl('rollout', 'status', 'deployment/idle');

  await during('all kubelets restart', () => on(spec.machines, 'systemctl restart kubelet'));
  // The controller manager outlives the short one, and so keeps its count of missed heartbeats.
  for (const seconds of [8, 120]) {
    const freeze = `pkill -STOP -x etcd; sleep ${seconds}; pkill -CONT -x etcd; true`;
    await during(`no quorum for ${seconds} seconds`, () => on(machinesOf(spec, 'control-plane').slice(1), freeze));
  }
  const spin = `for i in $(seq ${availableParallelism()}); do timeout 300 sh -c 'while :; do :; done' & done; wait`;
  await during('all cores are busy for 5 minutes', () => on(machinesOf(spec, 'worker'), spin));
  await during('cold start', async () => {
    await Promise.all(spec.machines.map((machine) => provider.kill(ctx, spec, machine)));
    await Promise.all(spec.machines.map((machine) => provider.start(ctx, spec, machine)));
  });
  const planes = await findPlanes(ctx, fleet);
  await gatherLeases(ctx, api, planes);
  await moveEtcdLeader(ctx, fleet, planes.holder);
  await during(
    'the control plane with all leaders loses power',
    () => provider.kill(ctx, spec, planes.holder),
    planes.holder,
  );
  return figures;
}

interface Lease {
  readonly spec: { readonly holderIdentity: string; readonly renewTime: string };
}

/** Of all nodes except `lost`. */
async function watchNodes(api: Api, lost: string | undefined, event: () => Promise<void>): Promise<Figures> {
  const list = async <T>(path: string) => (await read<{ items: readonly T[] }>(endpointClient(api), path)).items;
  const readySince = async () =>
    (await list<V1Node>('/api/v1/nodes'))
      .filter(({ metadata }) => metadata?.name !== lost)
      .map(
        ({ metadata, status }) =>
          `${metadata?.name} ${status?.conditions?.find(({ type }) => type === 'Ready')?.lastTransitionTime}`,
      );
  const livePods = async () =>
    (await list<V1Pod>('/api/v1/pods'))
      .filter((pod) => pod.spec?.nodeName !== lost && !pod.metadata?.deletionTimestamp && !isMirrorPod(pod))
      .map(({ metadata }) => metadata?.uid ?? '');
  const renewed = new Map<string, number>();
  let pauseMs = 0;
  const sample = async () => {
    for (const { spec } of await list<Lease>('/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases')) {
      const at = Date.parse(spec.renewTime);
      const before = renewed.get(spec.holderIdentity) ?? at;
      pauseMs = Math.max(pauseMs, at - before);
      renewed.set(spec.holderIdentity, Math.max(at, before));
    }
  };
  const [nodes, pods] = await Promise.all([readySince(), livePods(), sample()]);
  // A missed sample can only make a pause look longer.
  const timer = setInterval(() => sample().catch(() => {}), 1000);
  await event().finally(() => clearInterval(timer));
  const gone = (before: readonly string[], after: readonly string[]) =>
    before.filter((one) => !after.includes(one)).length;
  return {
    'longest pause of a heartbeat, s': pauseMs / 1000,
    'nodes that left Ready': gone(nodes, await readySince()),
    'evicted pods': gone(pods, await livePods()),
  };
}
