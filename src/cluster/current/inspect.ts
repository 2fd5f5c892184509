// Whether every node is current. A difference counts only if a second read, and the API after it, confirm it.
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { ifPresent } from '../../core/reading.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { sleep } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { proxyHealthServer } from '../../node/addons/kube-proxy.ts';
import { type ClusterSpec, isNode } from '../../spec/types.ts';
import { isOverdue } from '../addons/checks/check.ts';
import { type KubeClient, unlessMissing } from '../kube/client.ts';
import { PROBE_CONCURRENCY } from '../network/network.ts';
import type { Observation } from '../observed.ts';
import { type Copies, type CopyRequest, readCopies } from './copies.ts';
import { differencesOn, type StaleEntry } from './differences.ts';
import { type Circumstances, isDue, isIntended, judgeNode, type NodeFreshness } from './judge.ts';
import { readObjects, type Wanted, wantedOf } from './wanted.ts';

export interface Freshness {
  readonly nodes: readonly NodeFreshness[];
  /** On how many nodes kube-proxy runs, and on how many of them its rules were compared. */
  readonly proxies: number;
  readonly compared: number;
  readonly dnsPods: number;
}

/** A watch that has missed a change has missed all later ones, so the newest records are enough. */
const NAMES = 4;
/** About 20 MB of listings. A larger cluster has the rules of other nodes compared each time. */
const MOST_RULES = 50_000;
/** kube-proxy syncs at most once a second. */
const PAUSE_MS = 2_000;

interface Suspect {
  readonly node: string;
  readonly copies: Copies;
  readonly differences: readonly StaleEntry[];
}

/** Also on nodes that are not Ready: they still forward traffic. Throws API_UNREACHABLE, KUBE_FAILED, ABORTED. */
export async function inspectFreshness(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  kube: KubeClient,
): Promise<Freshness> {
  const usesBgp = fleet.spec.services?.bgp !== undefined;
  const readWanted = async () => wantedOf(await readObjects(kube, usesBgp), fleet.spec.networking);
  const wanted = await readWanted();
  const requests = requestsFor(fleet.spec, observed, wanted);
  const first = await mapLimit(requests, PROBE_CONCURRENCY, async ({ node, isReady, request }): Promise<Suspect> => {
    const copies = await readCopies(ctx, fleet.machine(node), request);
    const differences = differencesOn(node, copies, wanted).filter((one) => isDue(observed, one, isReady));
    return { node, copies: { ...copies, rules: {} }, differences };
  });
  const isSuspect = ({ copies, differences }: Suspect) => differences.length + unread(copies).length > 0;
  const confirmed = first.some(isSuspect)
    ? await confirm(ctx, fleet, observed, first.filter(isSuspect), await readCircumstances(kube), readWanted)
    : [];
  return {
    nodes: requests.map(({ node }) => confirmed.find((one) => one.node === node) ?? { node, stale: [], errors: [] }),
    proxies: requests.filter(({ request }) => request.livez !== undefined).length,
    compared: requests.filter(({ request }) => request.families.length > 0).length,
    dnsPods: requests.flatMap(({ request }) => request.dnsPods).length,
  };
}

/** `wanted`: a pod that has ended since the request is not missed. */
function unread({ request, errors, resolvers }: Copies, wanted?: Wanted): readonly string[] {
  if (errors.length > 0) return errors;
  return request.dnsPods
    .filter(({ uid }) => !(uid in resolvers) && (wanted?.dnsPods.some((pod) => pod.uid === uid) ?? true))
    .map(({ name }) => `${name}: its resolv.conf was not found`);
}

async function confirm(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  first: readonly Suspect[],
  about: Circumstances,
  readWanted: () => Promise<Wanted>,
): Promise<readonly NodeFreshness[]> {
  const suspects = first.filter(
    ({ copies, differences }) =>
      unread(copies).length > 0 || differences.some((one) => !isIntended(observed, one, about)),
  );
  if (suspects.length === 0) return [];
  await sleep(scaled(PAUSE_MS), ctx);
  const second = await mapLimit(suspects, PROBE_CONCURRENCY, async (suspect) => ({
    ...suspect,
    copies: await readCopies(ctx, fleet.machine(suspect.node), { ...suspect.copies.request, isThorough: true }),
  }));
  // After the nodes, so that whatever they have seen is in it.
  const wanted = await readWanted();
  return second.map(({ node, copies, differences }) => {
    const before = new Set(differences.map(({ key }) => key));
    const lasting = differencesOn(node, copies, wanted).filter(({ key }) => before.has(key));
    return judgeNode(observed, node, { copies: { ...copies, errors: unread(copies, wanted) }, wanted, lasting }, about);
  });
}

function requestsFor(spec: ClusterSpec, observed: Observation, { frontends, records, dnsPods }: Wanted) {
  const { host, port } = proxyHealthServer(spec);
  const names = records.filter(({ changedMs }) => isOverdue(observed, new Date(changedMs))).slice(0, NAMES);
  const families = frontends.some(({ key }) => key.startsWith('[')) ? ['ip', 'ip6'] : ['ip'];
  const wanted = new Set(spec.machines.filter(isNode).map(({ name }) => name));
  const nodes = (ifPresent(observed.kube)?.nodes ?? []).filter(
    ({ name }) => wanted.has(name) && observed.machines[name]?.facts !== undefined,
  );
  const share = MOST_RULES / (nodes.length * frontends.length);
  return nodes.map(({ name: node, ready: isReady }) => {
    const hasProxy = observed.machines[node]?.facts?.startedMs?.['kube-proxy'] !== undefined;
    const request: CopyRequest = {
      livez: hasProxy ? `${host}/${port}` : undefined,
      families: hasProxy && (!isReady || Math.random() < share) ? families : [],
      names: names.map(({ name }) => name),
      dnsPods: dnsPods.filter((pod) => pod.node === node),
    };
    return { node, isReady, request };
  });
}

async function readCircumstances(kube: KubeClient): Promise<Circumstances> {
  const namespace = 'kube-system';
  const [nodes, pods, config] = await Promise.all([
    kube.list('Node'),
    kube.list('Pod', { namespace, labelSelector: 'k8s-app=kube-dns' }),
    unlessMissing(kube.get('ConfigMap', { namespace, name: 'coredns' })),
  ]);
  return { nodes: nodes.items, dnsPods: pods.items, corefile: config?.data?.Corefile ?? '' };
}
