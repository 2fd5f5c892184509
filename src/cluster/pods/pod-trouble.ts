// Why the pods of a workload do not run, according to the scheduler, the kubelet or the container's log.

import { hasCode } from '../../core/errors.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { isErrorLine, shortenError, withoutHeader } from '../../machines/last-error.ts';
import type { CoreV1Event, V1ContainerStatus, V1Pod } from '../kube/api-types.ts';
import type { KubeClient } from '../kube/client.ts';
import { RESOURCES } from '../kube/kinds.ts';
import { objectPath } from '../kube/resources.ts';
import type { KubeState } from '../observed-kube.ts';
import { maskMessage } from './pod-specs.ts';
import { isReady, podName, unreadySinceMs } from './pods.ts';

type Workload = KubeState['workloads'][number];

/** A workload with missing or unready pods. */
export interface WorkloadProblem {
  /** One line. */
  readonly reason: string;
  /** The node of each unready pod; undefined for a pod that is not scheduled. */
  readonly nodes: readonly (string | undefined)[];
  /** Since when its pods have been starting, in epoch milliseconds. Absent if one of them has crashed. */
  readonly startingSinceMs?: number;
}

/** Longer reasons are truncated, because they are shown in a list. */
const LONGEST = 300;
const LOG_LINES = 20;

/** True if a replica is missing or not ready. */
export function lacksReadyReplicas({ ready, desired }: Workload): boolean {
  return ready < desired || desired === 0;
}

/** `DaemonSet kube-system/kube-proxy` */
export function workloadKey({ kind, namespace, name }: Pick<Workload, 'kind' | 'namespace' | 'name'>): string {
  return `${kind} ${namespace}/${name}`;
}

/** Why each workload lacks ready pods, by workloadKey. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function workloadProblems(
  kube: KubeClient,
  workloads: readonly Workload[],
): Promise<Readonly<Record<string, WorkloadProblem>>> {
  const entries = await Promise.all(
    workloads.filter(lacksReadyReplicas).map(async (workload): Promise<[string, WorkloadProblem]> => {
      const object = await kube.get(workload.kind, workload);
      const unready = await unreadyPods(kube, workload, object);
      const reason = await workloadReason(kube, workload, object, unready[0]);
      return [
        workloadKey(workload),
        {
          reason: oneLine(reason),
          nodes: unready.map(({ spec }) => spec?.nodeName),
          startingSinceMs: startingSince(unready),
        },
      ];
    }),
  );
  return Object.fromEntries(entries);
}

/** The fields of a Deployment or DaemonSet that are read here. */
interface WorkloadObject {
  readonly spec?: {
    readonly selector?: { readonly matchLabels?: Readonly<Record<string, string>> };
  };
  readonly status?: {
    readonly conditions?: readonly { readonly type: string; readonly status: string; readonly message?: string }[];
  };
}

/** Those with the most restarts first. */
async function unreadyPods(
  kube: KubeClient,
  { namespace, desired }: Workload,
  object: WorkloadObject,
): Promise<V1Pod[]> {
  if (desired === 0) return [];
  const labels = Object.entries(object.spec?.selector?.matchLabels ?? {});
  const pods = await kube.list('Pod', {
    namespace,
    labelSelector: labels.map(([key, value]) => `${key}=${value}`).join(','),
  });
  // The pods that a node's shutdown has ended stay listed beside their replacements.
  const current = pods.items.filter(({ status }) => status?.reason !== 'Terminated');
  return current.filter((candidate) => !isReady(candidate)).sort((a, b) => restartsOf(b) - restartsOf(a));
}

async function workloadReason(
  kube: KubeClient,
  workload: Workload,
  object: WorkloadObject,
  pod?: V1Pod,
): Promise<string> {
  const { kind, desired } = workload;
  if (desired === 0) return kind === 'Deployment' ? 'it is scaled to 0' : 'it matches no node';
  if (pod !== undefined) return podNotReadyReason(kube, pod);
  // Pod creation may be failing. A Deployment reports that in a condition, a DaemonSet only in events.
  const failure = object.status?.conditions?.find(({ type, status }) => type === 'ReplicaFailure' && status === 'True');
  return failure?.message ?? (await lastWarning(kube, kind, workload)) ?? 'its pods have not been created yet';
}

/** Why a pod is not ready, in one line. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function podNotReadyReason(kube: KubeClient, pod: V1Pod): Promise<string> {
  const { status, metadata } = pod;
  const unscheduled = status?.conditions?.find(({ type, status: is }) => type === 'PodScheduled' && is === 'False');
  if (unscheduled !== undefined) return `unschedulable: ${unscheduled.message ?? 'the scheduler gave no reason'}`;
  if (metadata?.deletionTimestamp !== undefined) return `${podName(pod)} is terminating`;
  const container = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])].find(
    ({ ready, state }) => !ready && state?.terminated?.exitCode !== 0,
  );
  const waiting = container?.state?.waiting;
  if (container !== undefined && hasRun(container)) {
    const said = startError(container) ?? (await lastWords(kube, pod, container));
    const how = waiting?.reason ?? (container.state?.running ? 'not ready' : 'terminated');
    return said === undefined
      ? `${how}${exitOf(container)}`
      : `${how}: ${said.startsWith('{') ? withoutHeader(said) : said}`;
  }
  if (waiting?.message) return `${waiting.reason}: ${waiting.message}`;
  const warning = await lastWarning(kube, 'Pod', metadata);
  return warning ?? status?.message ?? waiting?.reason ?? 'it is starting';
}

function hasRun({ state, lastState }: V1ContainerStatus): boolean {
  return (state?.running ?? state?.terminated ?? lastState?.terminated) !== undefined;
}

/** A program that never started has no log. The runtime's message quotes the command, so only its end is safe. */
function startError({ state, lastState }: V1ContainerStatus): string | undefined {
  const end = state?.running ? undefined : (state?.terminated ?? lastState?.terminated);
  const cause = /: ([\w $]+?)(?:: unknown)?$/.exec(end?.message ?? '')?.[1];
  return end?.reason === 'StartError' && cause ? `its program cannot start: ${cause}` : undefined;
}

/** `, exit code 137, OOMKilled` */
function exitOf({ state, lastState }: V1ContainerStatus): string {
  const end = state?.terminated ?? lastState?.terminated;
  if (end === undefined) return '';
  return `, exit code ${end.exitCode}${end.reason && end.reason !== 'Error' ? `, ${end.reason}` : ''}`;
}

/** The container's last error; undefined if it has logged none, or the kubelet is unreachable. */
async function lastWords(kube: KubeClient, { metadata }: V1Pod, container: V1ContainerStatus) {
  const { name = '', namespace = '' } = metadata ?? {};
  try {
    const path = objectPath(RESOURCES.Pod, { namespace, name, subresource: 'log' });
    const query = { container: container.name, tailLines: LOG_LINES };
    const { text } = await kube.send(`read the log of ${name}`, path, { query, headers: { accept: '*/*' } });
    const lines = text.trim().split('\n').filter(Boolean);
    return lines.findLast(isErrorLine);
  } catch (error) {
    if (hasCode(error, 'KUBE_FAILED', 'API_UNREACHABLE')) return undefined;
    throw error;
  }
}

/** The newest warning about an object; undefined when there is none. Events are kept for an hour. */
export async function lastWarning(
  kube: KubeClient,
  kind: string,
  { namespace = '', name = '' }: { readonly namespace?: string; readonly name?: string } = {},
): Promise<string | undefined> {
  // A pod, its claim and its Service often share a name.
  const fieldSelector = `involvedObject.kind=${kind},involvedObject.name=${name},type=Warning`;
  const events = await kube.list('Event', { namespace, fieldSelector });
  return [...events.items].sort((a, b) => timeOf(b) - timeOf(a))[0]?.message;
}

export function timeOf({ lastTimestamp, eventTime, metadata }: CoreV1Event): number {
  return new Date(lastTimestamp ?? eventTime ?? metadata.creationTimestamp ?? 0).getTime();
}

function restartsOf({ status }: V1Pod): number {
  return Math.max(0, ...(status?.containerStatuses ?? []).map(({ restartCount }) => restartCount));
}

function startingSince(pods: readonly V1Pod[]): number | undefined {
  const hasCrashed = ({ status }: V1Pod) =>
    status?.containerStatuses?.some(
      ({ state }) => state?.waiting?.reason === 'CrashLoopBackOff' || state?.terminated?.exitCode,
    );
  const times = pods.flatMap((pod) => unreadySinceMs(pod) ?? []);
  return times.length === 0 || pods.some(hasCrashed) ? undefined : Math.min(...times);
}

/** Masked, and safe to print. */
export function oneLine(text: string): string {
  const line = escapeControlCharacters(maskMessage(text).replace(/\s+/g, ' ').trim());
  return shortenError(line, LONGEST);
}
