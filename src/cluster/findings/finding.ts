// The one result of every check. src/diagnosis/ folds and ranks findings, and views.ts has what commands print.

import type { ErrorCode } from '../../core/error-codes.ts';
import type { LogSource } from '../../machines/last-error.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { NextStep } from '../advice/next-step.ts';
import type { Place } from '../advice/remedies.ts';
import type { Observation } from '../observed.ts';
import type { Layer } from './layers.ts';
import type { ConditionId } from './needs.ts';
import type { Where } from './where.ts';

/**
 * Most urgent first.
 * fault: something of the cluster is broken now. blocked: a workload waits for something of its own, such as a quota.
 * risk: it can break the cluster, or has done so unseen. past: a fault that has healed. note: worth knowing.
 */
export const SEVERITIES = ['fault', 'blocked', 'risk', 'past', 'note'] as const;
export type Severity = (typeof SEVERITIES)[number];

/** `kind`, `command` and `does` are its repair, or the command that shows more. */
export interface Finding extends Partial<NextStep> {
  // What is wrong.

  readonly id: SituationId | NoteId | 'check-failed';
  /** Default: fault. */
  readonly severity?: Severity;
  readonly title: string;
  /** The evidence, a sentence each. */
  readonly found?: readonly string[];
  /** The page of the manual. Default: the runbook that has the name of `id`. */
  readonly more?: string;
  /** Default: the whole cluster. */
  readonly where?: Where;
  /** The log that tells why. `where` has to name one machine. */
  readonly log?: LogSource;
  /** The kind of state that has the cause, if there is evidence. It decides whether a reboot or a repair is advised. */
  readonly place?: Place;

  // Whether it is the cause of other findings, or their consequence.

  /** Without a layer, only a rule of src/diagnosis/causes/ makes it a cause or a consequence. */
  readonly layer?: Layer;
  /** It is reported even while etcd has no leader, because it can be the reason. Example: a stopped kubelet. */
  readonly isBelowEtcd?: true;
  /** It is the cause of nothing in higher layers. Example: a scheduler that is down. */
  readonly isContained?: boolean;
  /** It is the cause of nothing on other machines. Example: a node starts no new pods, but its old pods work. */
  readonly isLocal?: true;
  /** A lower fault hides it without listing it. Example: behind a broken path, etcd only seems to hang. */
  readonly isUnlisted?: true;

  // Which health conditions fail because of it. These fields do not change its rank.

  /** The condition of its own check. */
  readonly fails?: ConditionId;
  /** Its line in that condition. Default: the title. */
  readonly detail?: string;
  /** The lowest condition that it can break. It explains failures of that one, and of all that need it (needs.ts). */
  readonly breaks?: ConditionId;
  /** A unit, component, workload or alarm. It narrows `fails`, or without that, `breaks`. */
  readonly subject?: string;
  /** It also explains the failures that these findings explain. */
  readonly covers?: readonly Finding[];
  /** The API did not respond, so whatever stops all API servers explains it. */
  readonly needsApi?: true;

  // What it has to do with runs.

  /** It is an unfinished operation, or stands for one. A run in progress has the same marks, and then hides it. */
  readonly isOfRun?: true;
  /** A service is stopped, and has not failed. A run that was interrupted leaves that too. */
  readonly isStopped?: true;
  /** The error with which `up` refuses to run. */
  readonly refusal?: ErrorCode;

  // What src/diagnosis/ adds. No check sets these.

  /** The titles of the findings that follow from it. */
  readonly consequences?: readonly string[];
  /** From `log`, masked. Only `diagnose` reads it. */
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
  | 'run-interrupted'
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
  | 'rotation-paused'
  | 'fence-check-failed'
  | 'node-down'
  | 'pods-await-fence'
  | 'writers-unprotected'
  | 'node-fenced';

export type SituationRule = (spec: ClusterSpec, observed: Observation) => readonly Situation[];

export const severityOf = ({ severity = 'fault' }: Pick<Finding, 'severity'>): Severity => severity;

/** A fault for which the check knows no cause. Without machines, it concerns the whole cluster. */
export function failing(
  fails: ConditionId,
  title: string,
  machines: readonly string[] = [],
  more: Partial<Finding> = {},
): Finding {
  return { id: 'check-failed', title, fails, where: machines, ...more };
}

/** For `covers`: the condition is broken on these machines, or without them, in the whole cluster. */
export function broken(breaks: ConditionId, machines?: readonly string[], subject?: string): readonly Finding[] {
  return machines?.length === 0 ? [] : [{ id: 'check-failed', title: breaks, breaks, where: machines, subject }];
}
