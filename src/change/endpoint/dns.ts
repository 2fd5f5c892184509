// kubeadm starts all DNS pods on the first node, where they stay until something deletes one.

import type { V1Pod } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import type { Observed } from '../../cluster/observed.ts';
import { evictPod, isReady } from '../../cluster/pods/pods.ts';
import { isWorkerToPromote } from '../../cluster/view/kubeadm-joins.ts';
import type { Context } from '../../core/context.ts';
import { waitFor } from '../../core/time/wait.ts';
import { type ClusterSpec, controlPlanes } from '../../spec/types.ts';
import { SERIAL_LANE, type Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { isCurrent, isJoined, recordedEndpoint, type SeenMachine, seenMachines } from './addresses.ts';
import { clearPending, markPending } from './marks.ts';

const MARK = 'spread-dns';
/** The scheduler only prefers another node. */
const ATTEMPTS = 3;
/** The new node may have to pull the image. */
const READY_DEADLINE_MS = 300_000;

const isOnOneNode = (nodes: readonly (string | undefined)[]): boolean => new Set(nodes).size === 1;

function marked(spec: ClusterSpec, observed: Observed): readonly SeenMachine[] {
  return seenMachines(observed, controlPlanes(spec)).filter(({ facts }) => facts.endpoint?.pending[MARK] !== undefined);
}

/** Where DNS runs is the owner's business, unless control planes are being added or the endpoint changes. */
function isDue(spec: ClusterSpec, observed: Observed): boolean {
  const isGrowing = controlPlanes(spec).some(
    (one) => !isJoined(observed, one) || isWorkerToPromote(spec, observed, one),
  );
  const isMoving = !spec.endpoint.isDirect && !isCurrent(spec, recordedEndpoint(observed)) && spec.machines.length > 1;
  return (
    isOnOneNode(observed.kube?.dnsNodes ?? []) &&
    (isGrowing || (isMoving && observed.kube?.clusterConfiguration !== undefined))
  );
}

/** Before the joins, so that a run that is killed after them still spreads DNS. */
export function markDnsSteps(spec: ClusterSpec, observed: Observed): Step[] {
  const name = seenMachines(observed, controlPlanes(spec)).find(({ machine }) => isJoined(observed, machine))?.machine
    .name;
  if (name === undefined || !isDue(spec, observed) || marked(spec, observed).length > 0) return [];
  return [
    {
      id: 'mark-dns',
      lane: SERIAL_LANE,
      title: 'note that DNS has to be spread after the joins',
      why: `all DNS pods are on ${observed.kube?.dnsNodes[0]}`,
      run: (ctx, { fleet }) => markPending(ctx, fleet.machine(name), MARK, 'after the joins'),
    },
  ];
}

export function spreadDnsSteps(spec: ClusterSpec, observed: Observed): Step[] {
  const holders = marked(spec, observed);
  if (holders.length === 0 && !isDue(spec, observed)) return [];
  return [
    {
      id: 'spread-dns',
      lane: SERIAL_LANE,
      title: 'evict a DNS pod, so that DNS runs on two nodes',
      why: 'DNS must outlast the first machine',
      replacesPods: true,
      run: async (ctx, tools) => {
        await spread(ctx, tools);
        for (const { machine } of holders) await clearPending(ctx, tools.fleet.machine(machine.name), MARK);
      },
    },
  ];
}

async function spread(ctx: Context, tools: Toolbox): Promise<void> {
  let pods: readonly V1Pod[] = [];
  const wait = (condition: string, probe: (kube: KubeClient) => Promise<true | string>) =>
    waitFor(ctx, { condition, deadlineMs: READY_DEADLINE_MS, intervalMs: 1_000 }, async () =>
      probe(await tools.kube(ctx)),
    );
  for (let attempt = 0, wanted = 1; ; attempt++, wanted = pods.length) {
    await wait('all DNS pods are ready', async (kube) => {
      pods = await dnsPods(kube);
      const ready = pods.filter(isReady).length;
      return (ready >= wanted && ready === pods.length) || `${ready} of ${Math.max(wanted, pods.length)} are ready`;
    });
    const [first, second] = pods;
    if (!isOnOneNode(pods.map(({ spec }) => spec?.nodeName))) return;
    if (second === undefined || attempt === ATTEMPTS) {
      const fix =
        second === undefined ? 'give its Deployment two replicas' : "check its Deployment's nodeSelector and affinity";
      return ctx.emit('warning', {
        text: `DNS runs only on ${first?.spec?.nodeName}, and stops with it; ${fix}`,
        isLeftUndone: true,
      });
    }
    await wait(`pod ${second.metadata?.name} is evicted`, async (kube) => (await evictPod(kube, second)) ?? true);
  }
}

async function dnsPods(kube: KubeClient): Promise<readonly V1Pod[]> {
  const selector = { namespace: 'kube-system', labelSelector: 'k8s-app=kube-dns' };
  const { items } = await kube.list('Pod', selector);
  return items.filter(
    ({ metadata, status }) => !metadata?.deletionTimestamp && !/Failed|Succeeded/.test(status?.phase ?? ''),
  );
}
