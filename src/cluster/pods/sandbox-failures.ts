// Nodes that are Ready, and repeatedly fail to create pod sandboxes or containers.
import { mapLimit } from '../../core/concurrency.ts';
import { scaled } from '../../core/time/time-factor.ts';
import type { CoreV1Event, V1Pod } from '../kube/api-types.ts';
import type { KubeClient } from '../kube/client.ts';
import { oneLine, timeOf } from './pod-trouble.ts';
import { podName, podsOnNode } from './pods.ts';

export interface SandboxFailure {
  readonly node: string;
  /** `namespace/name` of a pod that waits. */
  readonly pod: string;
  /** Absent if the pod has its sandbox, and the runtime cannot create a container. */
  readonly attempts?: number;
  /** The runtime's last error, masked. */
  readonly error: string;
  /** The CNI plugin has failed, not the runtime itself. */
  readonly isNetwork: boolean;
  /** The API server has refused the token of a CNI plugin. */
  readonly isTokenRefused?: boolean;
}

/** The kubelet retries every 10 to 15 s. A first failure is usual while the pod network starts. */
const ATTEMPTS = 3;
const WAITED_MS = 20_000;
const PODS_PER_NODE = 3;
const NODES_AT_ONCE = 8;

/** containerd's databases and its files disagree. No pod's own settings cause that. */
const DAMAGED_STORE =
  /content digest \S+ not found|blob not found|snapshot \S+ does not exist|missing parent|failed to stat parent|\/snapshots\/\d+\S* (no such file|file exists)/;
const DAMAGED_PROGRAM =
  /exec format error|error while loading shared libraries|executable file not found|exec \S+ no such file|cannot start: (no such file|permission denied)|exit code 13[259]\b|ErrImageNeverPull/;

/** The words of containerd, CRI-O and cri-dockerd. */
const OF_NETWORK = /setup network|network sandbox|networkPlugin cni/;
/** client-go's two texts for HTTP 401. Other clients print the code too, and Calico's "unauthorized" can be a 403. */
const REFUSED_TOKEN = /(?<!401 )\bUnauthorized\b|asked for the client to provide credentials/;

export const isDamagedStore = (error: string): boolean => DAMAGED_STORE.test(error);

/** For an image that is known to work. Any other may just be built wrongly. */
export const isDamagedImage = (error: string): boolean => DAMAGED_STORE.test(error) || DAMAGED_PROGRAM.test(error);

const sandboxOf = ({ status }: V1Pod) => status?.conditions?.find(({ type }) => type === 'PodReadyToStartContainers');
const sandboxChangedMs = (pod: V1Pod): number => new Date(sandboxOf(pod)?.lastTransitionTime ?? 0).getTime();

/** One request, unless pods wait for a sandbox. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readSandboxFailures(kube: KubeClient, nowMs: number): Promise<readonly SandboxFailure[]> {
  const { items } = await kube.list('Pod', { fieldSelector: 'status.phase=Pending' });
  const waiting = items.filter(
    (pod) =>
      sandboxOf(pod)?.status === 'False' &&
      nowMs - sandboxChangedMs(pod) > scaled(WAITED_MS) &&
      pod.metadata?.deletionTimestamp === undefined &&
      !hasSpecialSandbox(pod),
  );
  const nodes = [...new Set(waiting.flatMap(({ spec }) => spec?.nodeName ?? []))];
  const found = await mapLimit(nodes, NODES_AT_ONCE, async (node) => {
    const pods = waiting.filter(({ spec }) => spec?.nodeName === node);
    const ordinary = pods.filter((pod) => !hasOwnNetwork(pod));
    return (await failureOn(kube, node, ordinary)) ?? failureOn(kube, node, pods.filter(hasOwnNetwork));
  });
  return [...found.flatMap((failure) => failure ?? []), ...items.flatMap((pod) => containerFailure(pod, nowMs) ?? [])];
}

function containerFailure(pod: V1Pod, nowMs: number): SandboxFailure | undefined {
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
  const error = [...initContainerStatuses, ...containerStatuses]
    .map(({ state }) => state?.waiting?.message ?? '')
    .find((message) => DAMAGED_STORE.test(message));
  const node = pod.spec?.nodeName;
  if (error === undefined || node === undefined || nowMs - sandboxChangedMs(pod) <= scaled(WAITED_MS)) return undefined;
  return { node, pod: podName(pod), error: oneLine(error), isNetwork: false };
}

/** Such a pod can fail on a healthy node. */
function hasSpecialSandbox({ spec }: V1Pod): boolean {
  const { sysctls = [], seccompProfile } = spec?.securityContext ?? {};
  return (
    spec?.runtimeClassName !== undefined ||
    spec?.hostUsers === false ||
    spec?.setHostnameAsFQDN === true ||
    sysctls.length > 0 ||
    seccompProfile?.type === 'Localhost' ||
    // `memory: 128m` is less than a byte.
    (spec?.containers ?? []).some(({ resources }) => /^(\d+m|\d{1,6}|[1-4]Mi?)$/.test(resources?.limits?.memory ?? ''))
  );
}

/** Such a pod can name a wrong network, and can need a plugin that its neighbours do not. */
function hasOwnNetwork({ metadata }: V1Pod): boolean {
  const keys = Object.keys(metadata?.annotations ?? {});
  return keys.some((key) => /cni\.cncf\.io\/networks$|\/ip(Addrs|v[46]pools)$/.test(key));
}

const countOf = (events: readonly CoreV1Event[]): number => events.reduce((sum, { count = 1 }) => sum + count, 0);

async function failureOn(kube: KubeClient, node: string, pods: readonly V1Pod[]): Promise<SandboxFailure | undefined> {
  for (const pod of pods.toSorted((a, b) => sandboxChangedMs(b) - sandboxChangedMs(a)).filter(isSampled)) {
    const { namespace, uid } = pod.metadata ?? {};
    const { items } = await kube.list('Event', { namespace, fieldSelector: `involvedObject.uid=${uid}` });
    const failures = items
      .filter(({ reason }) => reason === 'FailedCreatePodSandBox')
      .sort((a, b) => timeOf(b) - timeOf(a));
    const [last] = failures;
    if (last === undefined) continue;
    // If the plugin cannot remove the failed sandbox either, each later attempt records only this.
    const removals = items.filter((event) => event.reason === 'SandboxChanged' && timeOf(event) > timeOf(last));
    const attempts = Math.max(countOf(failures), countOf(removals));
    if (attempts < ATTEMPTS) continue;
    // The pod's condition lags while its image is pulled.
    if (items.some((event) => event.reason === 'Pulling' && timeOf(event) >= timeOf(last))) continue;
    const firstMs = Math.min(...failures.map((event) => Date.parse(event.firstTimestamp ?? '') || timeOf(event)));
    const { message = '' } = last;
    const isNetwork = OF_NETWORK.test(message);
    const isTokenRefused = isNetwork && REFUSED_TOKEN.test(message);
    if (hasOwnNetwork(pod) && !isTokenRefused) continue;
    if (!hasOwnNetwork(pod) && (await hasStartedPod(kube, node, firstMs))) return undefined;
    const error = oneLine(message.replace(/^.*?desc = /, '').replace(/ "[0-9a-f]{64}"/g, ''));
    return { node, pod: podName(pod), attempts, error, isNetwork, isTokenRefused };
  }
  return undefined;
}

/** The newest and the oldest: pods that wait for a volume have no sandbox either. */
function isSampled(_pod: V1Pod, index: number, all: readonly V1Pod[]): boolean {
  return index < PODS_PER_NODE || index >= all.length - PODS_PER_NODE;
}

async function hasStartedPod(kube: KubeClient, node: string, sinceMs: number): Promise<boolean> {
  const pods = await podsOnNode(kube, node);
  return pods.some(
    (pod) => !pod.spec?.hostNetwork && sandboxOf(pod)?.status === 'True' && sandboxChangedMs(pod) > sinceMs,
  );
}
