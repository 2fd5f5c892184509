// The one result of every check. src/diagnosis/ folds and ranks findings, and views.ts has what commands print.

import type { ErrorCode } from '../../core/error-codes.ts';
import type { LogSource } from '../../machines/last-error.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { NextStep } from '../advice/next-step.ts';
import type { Place } from '../advice/remedies.ts';
import type { Observation } from '../observed.ts';
import type { ConditionId } from './needs.ts';

/**
 * Most urgent first.
 * fault: something of the cluster is broken now. blocked: a workload waits for something of its own, such as a quota.
 * risk: it can break the cluster, or has done so unseen. past: a fault that has healed. note: worth knowing.
 */
export const SEVERITIES = ['fault', 'blocked', 'risk', 'past', 'note'] as const;
export type Severity = (typeof SEVERITIES)[number];

/** `kind`, `command` and `does` are its repair, or the command that shows more. */
export interface Finding extends Partial<NextStep> {
  readonly id: SituationId | NoteId | 'check-failed';
  /** Default: fault. */
  readonly severity?: Severity;
  readonly title: string;
  /** The evidence, a sentence each. */
  readonly found?: readonly string[];
  /** The page of the manual. Default: the runbook that has the name of `id`. */
  readonly more?: string;
  /** The health condition that fails because of it. */
  readonly fails?: ConditionId;
  /** Its line in that condition. Default: the title. */
  readonly detail?: string;
  /** The lowest condition that it can break. It explains failures of that one, and of all that need it (needs.ts). */
  readonly breaks?: ConditionId;
  /** A unit, component, workload or alarm. It narrows `fails`, or without that, `breaks`. */
  readonly subject?: string;
  /** The API did not respond, so whatever stops all API servers explains it. */
  readonly needsApi?: true;
  /** The findings that follow from it. It explains what they explain. */
  readonly covers?: readonly Finding[];
  /** Default: it counts only while etcd has a leader. */
  readonly stage?: Stage;
  /** Set if it concerns a single machine. */
  readonly machine?: string;
  /** Set if the cause may be on any of several machines, or between them. */
  readonly machines?: readonly string[];
  /** Set if those machines fail to reach these. */
  readonly targets?: readonly string[];
  /** Without a layer, it is neither a cause nor a consequence of another finding. */
  readonly layer?: Layer;
  /** Where it shows, if not only on `machine`. `any`: one broken node is enough to cause it. */
  readonly on?: readonly string[] | 'any';
  /** Nothing else on the machine depends on what is broken. */
  readonly isContained?: boolean;
  /** Pods that run keep working, so it breaks nothing on other machines. */
  readonly isLocal?: true;
  /** It breaks others, so it is not listed as their consequence. */
  readonly isEvidence?: true;
  /** A run in progress looks the same. */
  readonly isOfRun?: true;
  /** A service is stopped, and has not failed. A run that was interrupted leaves that too. */
  readonly isStopped?: true;
  /** The error with which `up` refuses to run. */
  readonly refusal?: ErrorCode;
  /** Where its cause lies, if there is evidence. */
  readonly place?: Place;
  /** What else is broken in higher layers of the same machines. */
  readonly consequences?: readonly string[];
  /** The log on `machine` that tells why. */
  readonly log?: LogSource;
  /** From that log, masked. Only `diagnose` reads it. */
  readonly lastError?: { readonly component: string; readonly text: string };
}

/** A fault, present or past, whose next command is known. */
export interface Situation extends Omit<Finding, keyof NextStep>, NextStep {
  readonly id: SituationId;
  readonly found: readonly string[];
}

/** Of faults. Each has a runbook. */
export type SituationId =
  | 'restore-unfinished'
  | 'quorum-recovery-unfinished'
  | 'etcd-split'
  | 'no-cluster'
  | 'all-control-planes-lost'
  | 'quorum-lost-machines-down'
  | 'quorum-lost-for-good'
  | 'etcd-silent'
  | 'disk-stalled'
  | 'link-faulty'
  | 'disk-slow'
  | 'etcd-member-lost'
  | 'etcd-stuck-learner'
  | 'etcd-nospace'
  | 'control-plane-lost'
  | 'machine-down'
  | 'up-refused'
  | 'address-changed'
  | 'address-conflict'
  | 'certificates-expired'
  | 'disk-nearly-full'
  | 'machines-disagree'
  | 'replicas-failed'
  | 'limit-reached'
  | 'controller-blocked'
  | 'pods-refused'
  | 'writes-blocked'
  | 'node-broken'
  | 'node-cut-off'
  | 'services-unreachable'
  | 'changed-by-hand'
  | 'no-pod-network'
  | 'addon-broken'
  | 'backups-failing'
  | 'api-server-trouble'
  | 'load-balancer-trouble'
  | 'no-leader-elected'
  | 'volume-lost';

/** Of milder findings. */
export type NoteId =
  | 'workload-blocked'
  | 'limit-near'
  | 'lease-taken'
  | 'upgrade-staged'
  | 'record-unreadable'
  | 'host-clock'
  | 'job-unfinished'
  | 'backups-removed-early'
  | 'ca-expiring'
  | 'ca-differs'
  | 'ca-unchecked'
  | 'ca-rejected-by-clients'
  | 'mesh-peer'
  | 'mesh-certificates'
  | 'service-retry'
  | 'pod-retry'
  | 'network-displaced'
  | 'pods-starting'
  | 'application-unserved'
  | 'bgp-session'
  | 'bgp-withdrawn'
  | 'policies-not-enforced'
  | 'volumes-not-private'
  | 'backups-not-copied'
  | 'not-monitored'
  | 'alerts-not-sent'
  | 'virtual-ip-network'
  | 'api-unavailable'
  | 'differs-from-peers'
  | 'object-edited'
  | 'objects-unchecked'
  | 'unit-overridden'
  | 'host-file-unread'
  | 'admission-unchecked'
  | 'next-boot'
  | 'graceful-shutdown'
  | 'pinned-version'
  | 'plugins-not-bundled'
  | 'not-highly-available'
  | 'not-in-file'
  | 'stray-manifest'
  | 'reboot-required'
  | 'reboot-unfinished'
  | 'run-interrupted'
  | 'fence-check-failed'
  | 'node-down'
  | 'pods-await-fence'
  | 'writers-unprotected'
  | 'node-fenced';

export type SituationRule = (spec: ClusterSpec, observed: Observation) => readonly Situation[];

/**
 * When a fault is reported, in this order. alone: no other advice is safe beside it. root: it explains whatever else
 * fails on its machine. below-etcd: it can be why etcd has no leader. no-leader: it says why etcd has none.
 */
export type Stage = 'alone' | 'root' | 'below-etcd' | 'no-leader';

/** Each layer needs those before it. */
export const LAYERS = ['machine', 'runtime', 'kubelet', 'static-pods', 'pod-network', 'add-ons'] as const;
export type Layer = (typeof LAYERS)[number];

export const machinesOf = ({ machine, machines }: Finding): readonly string[] => machines ?? (machine ? [machine] : []);

export const severityOf = ({ severity = 'fault' }: Pick<Finding, 'severity'>): Severity => severity;

/** The machines on which it shows. Empty: the whole cluster. */
export function scopeOf(finding: Finding): readonly string[] {
  return finding.on === undefined || finding.on === 'any' ? machinesOf(finding) : finding.on;
}

/** A fault for which the check knows no cause. Without machines, it concerns the whole cluster. */
export function failing(
  fails: ConditionId,
  title: string,
  machines: readonly string[] = [],
  more: Partial<Finding> = {},
): Finding {
  return { id: 'check-failed', title, fails, machines, ...more };
}

/** For `covers`: the condition is broken on these machines, or without them, in the whole cluster. */
export function broken(breaks: ConditionId, machines?: readonly string[], subject?: string): readonly Finding[] {
  return machines?.length === 0 ? [] : [{ id: 'check-failed', title: breaks, breaks, machines, subject }];
}
