// What a rule finds, and the one command that comes next. src/diagnosis/ folds and ranks the findings.

import type { ErrorCode } from '../../core/error-codes.ts';
import type { LogSource } from '../../machines/last-error.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { NextStep } from '../advice/next-step.ts';
import type { Place } from '../advice/remedies.ts';
import type { Observation } from '../observed.ts';
import type { Problem } from './condition.ts';
import type { Explanation } from './explains.ts';
export interface Situation extends NextStep {
  /** Also names its runbook: docs/runbooks/<id>.md. */
  readonly id: SituationId;
  readonly title: string;
  /** The evidence, a sentence each. */
  readonly found: readonly string[];
  /** The problems of health conditions that it accounts for. */
  readonly explains: readonly Explanation[];
  /** Set if the situation concerns a single machine. */
  readonly machine?: string;
  /** Set if the cause may be on any of several machines, or between them. */
  readonly machines?: readonly string[];
  /** Set if those machines fail to reach these. */
  readonly targets?: readonly string[];
  readonly layer?: Layer;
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

/** All situations, the most serious first. */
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

export type SituationRule = (spec: ClusterSpec, observed: Observation) => readonly Finding[];

/** Each layer needs those before it. */
export const LAYERS = ['machine', 'runtime', 'kubelet', 'static-pods', 'pod-network', 'add-ons'] as const;
export type Layer = (typeof LAYERS)[number];

/** What a rule finds. Without a layer, it is neither a cause nor a consequence of another finding. */
export interface Finding extends Situation {
  /** Where it shows, if not only on `machine`. `any`: one broken node is enough to cause it. */
  readonly on?: readonly string[] | 'any';
  /** Nothing else on the machine depends on what is broken. */
  readonly isContained?: boolean;
  /** Pods that run keep working, so it breaks nothing on other machines. */
  readonly isLocal?: true;
  /** It breaks others, so it is not listed as their consequence. */
  readonly isEvidence?: true;
}

export const machinesOf = ({ machine, machines }: Situation): readonly string[] =>
  machines ?? (machine ? [machine] : []);

/** For a condition that fails whenever a rule finds something. */
export function problemOf(finding: Finding, text: string): Problem {
  const { on } = finding;
  return { text, machines: on === undefined || on === 'any' ? machinesOf(finding) : on };
}
