// Tells a node that is behind from one that is catching up with a change.
import { scaled } from '../../core/time/time-factor.ts';
import { isOverdue } from '../addons/checks/check.ts';
import { EXCLUDED_LABEL } from '../addons/metallb/addresses.ts';
import { hasJustStarted, isRecent } from '../findings/starting.ts';
import type { V1Node, V1Pod } from '../kube/api-types.ts';
import type { Observation } from '../observed.ts';
import type { Copies } from './copies.ts';
import type { StaleEntry } from './differences.ts';
import type { Wanted } from './wanted.ts';

/** What can explain a difference. Read only if there is one. */
export interface Circumstances {
  readonly nodes: readonly V1Node[];
  readonly dnsPods: readonly V1Pod[];
  readonly corefile: string;
}

export interface NodeFreshness {
  readonly node: string;
  /** The differences that count. */
  readonly stale: readonly StaleEntry[];
  /** Why its differences cannot be judged yet. */
  readonly catchingUp?: string;
  /** What could not be read. */
  readonly errors: readonly string[];
  /** It gets no changes from the API. */
  readonly isCutOff?: boolean;
  /** The Services with stale rules that it announces, and the process ID of its speaker. */
  readonly holds?: { readonly services: readonly string[]; readonly speaker: string };
}

/** After an outage, client-go waits up to 60 s before it lists again, and the API server needs time to start. */
const RECONNECT_MS = 90_000;
const CONTROL_PLANE = ['etcd', 'kube-apiserver', 'kube-controller-manager'];
/** Options and plugins with which CoreDNS deliberately answers other than the API says. */
const ALTERS_RECORDS = /^\s*(namespaces|namespace_labels|labels|noendpoints|ignore|rewrite|template|view|acl)\b/m;

const readiness = (node: V1Node | undefined) => node?.status?.conditions?.find(({ type }) => type === 'Ready');
const nodeNamed = ({ nodes }: Circumstances, name: string) => nodes.find(({ metadata }) => metadata?.name === name);

/** A node that is not Ready may not be waiting for the change at all. */
export function isDue(observed: Observation, { changedMs }: StaleEntry, isReady: boolean): boolean {
  return changedMs === undefined || !isReady || isOverdue(observed, new Date(changedMs));
}

/** True if the owner's settings for CoreDNS intend it. */
export function isIntended(
  observed: Observation,
  difference: StaleEntry,
  { corefile, dnsPods }: Circumstances,
): boolean {
  const { copy, pod, changedMs = 0 } = difference;
  if (copy === 'records') {
    const ttlMs = 1000 * Number(/^\s*ttl (\d+)/m.exec(corefile)?.[1] ?? 0);
    return ALTERS_RECORDS.test(corefile) || observed.takenAtMs - changedMs < ttlMs;
  }
  if (copy !== 'resolvers') return false;
  const { dnsPolicy, dnsConfig } = dnsPods.find(({ metadata }) => metadata?.name === pod)?.spec ?? {};
  return !/^[^#\n]*\/etc\/resolv\.conf/m.test(corefile) || dnsPolicy !== 'Default' || !!dnsConfig?.nameservers;
}

/** Why a node may lack changes of any age. */
function whyCatchingUp(observed: Observation, name: string, about: Circumstances): string | undefined {
  const isWithin = (atMs = 0) => observed.takenAtMs - atMs < scaled(RECONNECT_MS);
  const starts = Object.values(observed.machines).flatMap(({ facts }) =>
    CONTROL_PLANE.map((program) => facts?.startedMs?.[program]),
  );
  if (starts.some(isWithin)) return 'the control plane has just restarted';
  if (isRecent(observed, observed.machines[name]?.facts?.startedMs?.['kube-proxy']))
    return 'its kube-proxy has just started';
  const ready = readiness(nodeNamed(about, name));
  const isBack =
    ready?.status === 'True' ? isWithin(Date.parse(ready.lastTransitionTime ?? '')) : hasJustStarted(observed, name);
  return isBack ? 'the node has just returned' : undefined;
}

/** `lasting`: the differences that two reads have in common. */
export function judgeNode(
  observed: Observation,
  node: string,
  { copies, wanted, lasting }: { copies: Copies; wanted: Wanted; lasting: readonly StaleEntry[] },
  about: Circumstances,
): NodeFreshness {
  const isReady = readiness(nodeNamed(about, node))?.status === 'True';
  const due = lasting.filter((one) => isDue(observed, one, isReady) && !isIntended(observed, one, about));
  // A kube-proxy that hangs does not catch up.
  const mayWait = ({ copy, changedMs }: StaleEntry) =>
    changedMs !== undefined && !(copy === 'rules' && copies.proxy === 'hangs');
  const catchingUp = due.some(mayWait) ? whyCatchingUp(observed, node, about) : undefined;
  const stale = catchingUp === undefined ? due : due.filter((one) => !mayWait(one));
  const isCutOff = !isReady || copies.proxy === 'disconnected';
  const held = wanted.announcements.filter(
    (one) => one.node === node && stale.some(({ copy, key }) => copy === 'rules' && key.startsWith(`${one.address}:`)),
  );
  const services = held.map(({ service, address }) => `${service} (${address})`);
  // Its speaker cannot withdraw the status after the repair.
  const isExcluded = EXCLUDED_LABEL in (nodeNamed(about, node)?.metadata?.labels ?? {});
  const { speaker, errors } = copies;
  const holds = services.length > 0 && speaker !== undefined && !isExcluded ? { services, speaker } : undefined;
  return { node, stale, catchingUp, errors, isCutOff, holds };
}
