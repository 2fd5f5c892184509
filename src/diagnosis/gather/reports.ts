// Reads what components report about themselves. What cannot be read is listed, and is no error.

import { machineInputs } from '../../cluster/findings/machine.ts';
import type { V1Pod } from '../../cluster/kube/api-types.ts';
import { type KubeClient, unlessMissing } from '../../cluster/kube/client.ts';
import { connectKube } from '../../cluster/kube/connect.ts';
import { COMPONENT_LEASES } from '../../cluster/kube/elections.ts';
import { connectToServer } from '../../cluster/observe/admission.ts';
import type { RunningInspection } from '../../cluster/observe/inspect-cluster.ts';
import type { Observation } from '../../cluster/observed.ts';
import { timeOf } from '../../cluster/pods/pod-trouble.ts';
import { hasEnded, isReady, podName } from '../../cluster/pods/pods.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { ifPresent, isPresent } from '../../core/reading.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { firstLine } from '../../core/text.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { isShortOfSpace } from '../reports/limits.ts';
import type { Claim, Election, Reports } from '../reports/types.ts';
import { eventClaims, logClaims, namespaceClaims, schedulingClaims } from './claims.ts';
import { verifyClaims } from './complaints.ts';
import { readMachineReport } from './machine-report.ts';
import { pendingClaims } from './pending-claims.ts';
import { readServiceAddresses } from './service-addresses.ts';
import { readStoredKinds } from './stored-kinds.ts';
import { readThrottling } from './throttling.ts';

const PODS = 500;
const OF_WORKLOADS = /^(events|Pending pods|the objects of events|claims):/;

type Attempt = <T>(what: string, work: () => Promise<T>) => Promise<T | undefined>;

/** `isThorough`: also workers, logs and the API servers' queues. Throws only ABORTED. */
export async function readReports(
  ctx: Context,
  fleet: Fleet,
  inspection: RunningInspection,
  isThorough: boolean,
): Promise<Reports> {
  const { observed } = inspection;
  const unread: string[] = [];
  const attempt: Attempt = async (what, work) => {
    try {
      return await work();
    } catch (error) {
      throwIfAborted(ctx);
      unread.push(`${what}: ${firstLine(messageOf(error))}`);
      return undefined;
    }
  };
  const workloads = ifPresent(observed.kube)?.workloads ?? [];
  const reached = machineInputs(fleet.spec, observed).filter(({ machine }) => isThorough || machine.role !== 'worker');
  const servers = isThorough && isPresent(observed.kube) ? observed.apiServers.filter(({ ready }) => ready) : [];
  const [machines, api, throttled] = await Promise.all([
    mapLimit(reached, MACHINES_AT_ONCE, ({ machine: { name, local } }) =>
      attempt(`restarts and limits on ${name}`, () =>
        readMachineReport(ctx, fleet.machine(name), workloads, local?.memoryBytes),
      ),
    ),
    isPresent(observed.kube) ? readApiReports(ctx, fleet, inspection, isThorough, attempt) : undefined,
    mapLimit(servers, MACHINES_AT_ONCE, ({ machine }) =>
      attempt(`the queues of the API server on ${machine}`, async () => {
        const kube = await connectToServer(ctx, fleet, machine);
        return kube && readThrottling(ctx, kube, machine);
      }),
    ),
  ]);
  const read = machines.filter((one) => one !== undefined);
  const reports = {
    complaints: api?.complaints ?? [],
    claims: api?.claims,
    whyIncomplete:
      api?.complaints && api.claims
        ? undefined
        : (unread.find((one) => OF_WORKLOADS.test(one)) ?? 'the API does not answer'),
    failingApplications: api?.failingApplications ?? [],
    elections: api?.elections ?? [],
    machines: read,
    throttled: throttled.flatMap((one) => one ?? []),
    serviceAddresses: api?.serviceAddresses,
    unread: [...(api?.unread ?? []), ...read.flatMap((one) => one.unread.map((what) => `${what} on ${one.machine}`))],
  };
  const stored =
    servers.length > 0 && isShortOfSpace(fleet.spec, await inspection.inspected, reports)
      ? await attempt('the sizes of objects', async () => readStoredKinds(await connectKube(ctx, fleet)))
      : undefined;
  return { ...reports, stored, unread: [...unread, ...reports.unread] };
}

async function readApiReports(
  ctx: Context,
  fleet: Fleet,
  { observed, inspected }: RunningInspection,
  isThorough: boolean,
  attempt: Attempt,
): Promise<Partial<Reports>> {
  const kube = await attempt('events', () => connectKube(ctx, fleet));
  if (kube === undefined) return {};
  const nowMs = observed.takenAtMs;
  // The probes may have found that this client's server has stopped responding.
  const afterProbes = <T>(what: string, work: (client: KubeClient, whole: Observation) => Promise<T>) =>
    inspected.then((whole) => attempt(what, async () => work(await connectKube(ctx, fleet), whole)));
  const [events, namespaces = [], pending, logs = [], elections, failingApplications, serviceAddresses] =
    await Promise.all([
      attempt('events', () => eventClaims(kube)),
      attempt('namespaces', () => namespaceClaims(kube, nowMs)),
      attempt('Pending pods', () => kube.list('Pod', { fieldSelector: 'status.phase=Pending', limit: PODS })),
      isThorough ? afterProbes('logs', readLogClaims) : [],
      isThorough ? attempt('leases', () => readElections(kube, observed)) : [],
      isThorough ? attempt('applications', () => readFailingApplications(kube, observed)) : [],
      attempt('Service addresses', () => readServiceAddresses(kube, fleet.spec)),
    ]);
  const claims = [...(events?.claims ?? []), ...namespaces, ...schedulingClaims(pending?.items ?? [], nowMs), ...logs];
  const [complaints, unbound] = await Promise.all([
    afterProbes('the objects of events', (client, whole) => verifyClaims(client, fleet.spec, whole, claims)),
    events && pending && afterProbes('claims', (client, whole) => pendingClaims(client, whole, pending.items)),
  ]);
  const unread = events?.isPartial ? ['some Warning events: there are too many, so each reason is sampled'] : [];
  return { complaints, claims: unbound, elections, failingApplications, serviceAddresses, unread };
}

/** Of the leading controllers, and of one pod of each add-on. A kubelet that is in trouble may not answer. */
async function readLogClaims(kube: KubeClient, { kube: seen, inspection }: Observation): Promise<readonly Claim[]> {
  const { leases = {}, workloads = [], nodes = [] } = ifPresent(seen) ?? {};
  const failing = [
    ...(inspection?.kubelets ?? []).map(({ node }) => node),
    ...(inspection?.network ?? []).filter(({ answer }) => answer === 'silent').map(({ to }) => to),
  ];
  const isReadable = ({ spec, status }: V1Pod) =>
    status?.phase === 'Running' &&
    nodes.some(({ name, ready }) => ready && name === spec?.nodeName && !failing.includes(name));
  const namespaces = [...new Set(workloads.map(({ namespace }) => namespace)).add('kube-system')];
  const lists = await Promise.all(namespaces.map((namespace) => kube.list('Pod', { namespace, limit: PODS })));
  const pods = lists.flatMap(({ items }) => items).filter(isReadable);
  const sources = [
    ...COMPONENT_LEASES.map((name) => ({ name, prefix: `kube-system/${name}-${leases[name]?.holder ?? ''}` })),
    ...workloads.map(({ namespace, name }) => ({ name, prefix: `${namespace}/${name}-` })),
  ];
  const claims = sources.map(({ name, prefix }) => {
    const pod = pods.find((one) => podName(one).startsWith(prefix));
    return pod ? logClaims(kube, name, pod) : [];
  });
  return (await Promise.all(claims)).flat();
}

function readElections(kube: KubeClient, observed: Observation): Promise<readonly Election[]> {
  return Promise.all(
    COMPONENT_LEASES.map(async (component) => {
      const lease = await unlessMissing(kube.get('Lease', { namespace: 'kube-system', name: component }));
      const winner = ifPresent(observed.kube)?.leases[component]?.holder ?? '';
      return {
        component,
        winner,
        atMs: lease?.spec?.leaseTransitions ? new Date(lease.spec.acquireTime ?? 0).getTime() : 0,
      };
    }),
  );
}

/** A sample: the kubelet backs off from a crash and from a bad image. */
async function readFailingApplications(
  kube: KubeClient,
  { takenAtMs, kube: seen }: Observation,
): Promise<readonly string[]> {
  const own = ['kube-system', ...(ifPresent(seen)?.workloads ?? []).map(({ namespace }) => namespace)];
  const elsewhere = [...new Set(own)].map((namespace) => `metadata.namespace!=${namespace}`);
  const [events, pending] = await Promise.all([
    kube.list('Event', { fieldSelector: ['reason=BackOff', 'type=Warning', ...elsewhere].join(), limit: PODS }),
    kube.list('Pod', { fieldSelector: ['status.phase=Pending', ...elsewhere].join(), limit: PODS }),
  ]);
  const newest = events.items.sort((a, b) => timeOf(b) - timeOf(a)).slice(0, 8);
  const crashing = await Promise.all(
    newest.map(({ involvedObject: { namespace = '', name = '' } }) =>
      unlessMissing(kube.get('Pod', { namespace, name })),
    ),
  );
  const failing = [...crashing, ...pending.items].flatMap((pod) => {
    const isNew = takenAtMs - new Date(pod?.metadata?.creationTimestamp ?? 0).getTime() < scaled(30_000);
    return pod === undefined || isNew || isReady(pod) || hasEnded(pod) ? [] : `${podName(pod)} (${stateOfPod(pod)})`;
  });
  return escapeControlCharacters([...new Set(failing)]);
}

function stateOfPod({ status }: V1Pod): string {
  const states = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])]
    .filter(({ ready }) => !ready)
    .map(({ state }) => state);
  const scheduled = status?.conditions?.find(({ type }) => type === 'PodScheduled');
  return (
    states[0]?.waiting?.reason ??
    states[0]?.terminated?.reason ??
    scheduled?.reason ??
    (scheduled ? 'not ready' : 'no scheduler has tried it')
  );
}
