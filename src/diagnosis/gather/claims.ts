// Where components say that they cannot do their work: Warning events, conditions and logs. Every read has a limit.

import type { CoreV1Event, V1Pod } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { RESOURCES } from '../../cluster/kube/kinds.ts';
import { objectPath } from '../../cluster/kube/resources.ts';
import { timeOf } from '../../cluster/pods/pod-trouble.ts';
import { isErrorLine, withoutHeader } from '../../machines/last-error.ts';
import { UNTRIED } from '../reports/blame.ts';
import type { Claim } from '../reports/types.ts';

const PAGE = 300;
const EVENT_REQUESTS = 3;
/** Pods' own statuses show these. They are most of a cluster's warnings. */
const NOISE = ['BackOff', 'Unhealthy', 'Failed', 'FailedScheduling', 'DNSConfigForming'];
const LOG_SECONDS = 90;
const LOG_LINES = 400;

export interface Claims {
  readonly claims: readonly Claim[];
  /** There are more than were read. */
  readonly isPartial: boolean;
}

/** A full page leaves its reasons out of the next request, so that a flood hides no other reason. */
export async function eventClaims(kube: KubeClient): Promise<Claims> {
  const claims: Claim[] = [];
  const skipped = new Set(NOISE);
  for (let request = 0; request < EVENT_REQUESTS; request++) {
    const fieldSelector = ['type=Warning', ...[...skipped].map((reason) => `reason!=${reason}`)].join();
    const { items, metadata } = await kube.list('Event', { fieldSelector, limit: PAGE });
    claims.push(...items.map(claimOfEvent));
    if (!metadata?.continue) return { claims, isPartial: request > 0 };
    for (const [reason = '', same] of Map.groupBy(items, (one) => one.reason))
      if (same.length >= PAGE / 10 && /^\w+$/.test(reason)) skipped.add(reason);
  }
  return { claims, isPartial: true };
}

function claimOfEvent(event: CoreV1Event): Claim {
  const { kind = '', namespace, name = '', uid } = event.involvedObject;
  return {
    reporter: event.reportingComponent || event.source?.component || '',
    subject: { kind, ...(namespace && { namespace }), name, uid },
    reason: event.reason ?? '',
    message: (event.message ?? '').replace('(combined from similar events): ', ''),
    firstMs: msOf(event.firstTimestamp ?? event.eventTime) || timeOf(event),
    lastMs: msOf(event.series?.lastObservedTime) || timeOf(event),
    count: event.series?.count ?? event.count ?? 1,
  };
}

const msOf = (time: string | Date | null | undefined): number => new Date(time ?? 0).getTime();

/** A condition holds until its controller changes it. */
const standing = (sinceMs: number, nowMs: number) => ({
  firstMs: sinceMs,
  lastMs: nowMs,
  count: Number.POSITIVE_INFINITY,
});

/** The namespace controller says in conditions why it cannot delete a namespace. */
export async function namespaceClaims(kube: KubeClient, nowMs: number): Promise<readonly Claim[]> {
  const { items } = await kube.list('Namespace', { fieldSelector: 'status.phase=Terminating', limit: PAGE });
  return items.flatMap(({ metadata, status }) => {
    const failing = (status?.conditions ?? []).filter((one) => one.status === 'True');
    if (failing.length === 0) return [];
    return {
      reporter: 'namespace-controller',
      subject: { kind: 'Namespace', name: metadata?.name ?? '' },
      reason: failing[0]?.type ?? '',
      message: failing.map(({ message }) => message).join('; '),
      ...standing(msOf(metadata?.deletionTimestamp), nowMs),
    };
  });
}

export function schedulingClaims(pending: readonly V1Pod[], nowMs: number): readonly Claim[] {
  return pending.flatMap(({ metadata, spec, status }) => {
    const scheduled = status?.conditions?.find(({ type }) => type === 'PodScheduled');
    const isIgnored = scheduled === undefined && !spec?.nodeName && spec?.schedulerName === 'default-scheduler';
    const isRefused = scheduled?.status === 'False' && scheduled.reason !== 'SchedulingGated';
    if (!(isIgnored || isRefused) || metadata?.deletionTimestamp) return [];
    const message = isIgnored ? UNTRIED : (scheduled?.message ?? '');
    return {
      reporter: 'default-scheduler',
      subject: { kind: 'Pod', namespace: metadata?.namespace, name: metadata?.name ?? '' },
      reason: 'FailedScheduling',
      message: message.replace(/ (no new claims to deallocate, )?preemption: .*/s, ''),
      ...standing(msOf(scheduled?.lastTransitionTime ?? metadata?.creationTimestamp), nowMs),
    };
  });
}

/** The garbage collector and most add-ons write no events. A log that cannot be read has no claims. */
export async function logClaims(kube: KubeClient, reporter: string, pod: V1Pod): Promise<readonly Claim[]> {
  const { namespace = '', name = '' } = pod.metadata ?? {};
  const path = objectPath(RESOURCES.Pod, { namespace, name, subresource: 'log' });
  const container = pod.spec?.containers[0]?.name;
  const query = { container, sinceSeconds: LOG_SECONDS, tailLines: LOG_LINES, timestamps: true };
  const response = await kube.attempt(`read the log of ${name}`, path, { query, headers: { accept: '*/*' } });
  return (response.status === 200 ? response.text.split('\n') : []).flatMap((line) => {
    const [, at = '', said = ''] = /^(\S+) (.*)/.exec(line) ?? [];
    const message = withoutHeader(said).replace(/^"[^"]*" err="(.*?)"(?: \w+=.*)?$/, '$1');
    const atMs = Date.parse(at);
    return isErrorLine(said) ? { reporter, reason: 'error', message, firstMs: atMs, lastMs: atMs, count: 1 } : [];
  });
}
