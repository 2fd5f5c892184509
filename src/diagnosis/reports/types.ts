// What components report about themselves, whatever the cause.

import type { NextStep } from '../../cluster/advice/next-step.ts';
import type { Finding } from '../../cluster/findings/finding.ts';

/** Kubernetes keeps events this long. */
export const HISTORY_MS = 3_600_000;

export interface Reports {
  /** Only complaints whose cause still exists. */
  readonly complaints: readonly Complaint[];
  /** Claims that keep a pod Pending. */
  readonly claims?: readonly Finding[];
  /** Why complaints or claims may be missing. */
  readonly whyIncomplete?: string;
  /** Applications that fail by themselves: `shop/web (CrashLoopBackOff)`. */
  readonly failingApplications: readonly string[];
  readonly machines: readonly MachineReport[];
  /** Of the scheduler and the controller manager. */
  readonly elections: readonly Election[];
  readonly throttled: readonly ThrottledLevel[];
  readonly serviceAddresses?: Pick<Gauge, 'used' | 'limit'>;
  /** The largest kinds. Read only where memory or etcd's quota runs out. */
  readonly stored?: readonly StoredKind[];
  /** What could not be read, and why. */
  readonly unread: readonly string[];
}

export type GaugeReports = Pick<Reports, 'machines' | 'serviceAddresses' | 'stored'>;

export interface StoredKind {
  /** `deployments.apps` */
  readonly resource: string;
  readonly objects: number;
  /** An estimate from a sample. */
  readonly bytes?: number;
  /** Those with the most objects. */
  readonly namespaces: readonly { readonly name: string; readonly objects: number }[];
  /** Set if `namespaces` comes from only this many namespaces. */
  readonly searched?: number;
}

export interface Headroom {
  /** What is nearest to its limit, now or after the loss of one control plane. */
  readonly nearest?: Gauge & {
    /** The share of the limit, from 0 to 1, after the loss of a control plane if that is higher. */
    readonly share: number;
    /** The share is high enough for a warning. */
    readonly isNear: boolean;
    readonly text: string;
  };
  /** Control planes and limits that could not be measured. */
  readonly unread: readonly string[];
}

export interface ObjectName {
  readonly kind: string;
  readonly namespace?: string;
  readonly name: string;
}

/** A component says that it cannot do its work: in an event, a condition or its log. */
export interface Claim {
  readonly reporter: string;
  /** The object that the component works on. A log line has none. */
  readonly subject?: ObjectName & { readonly uid?: string };
  readonly reason: string;
  readonly message: string;
  readonly firstMs: number;
  readonly lastMs: number;
  readonly count: number;
}

/** The object that refuses or is missing. */
export interface Culprit extends NextStep {
  /** `validatingadmissionpolicy/protect` */
  readonly object: string;
  /** Reads after the object: `refuses its writes`. */
  readonly state: string;
  /** The object belongs to the application, or refuses on purpose. */
  readonly isOfWorkload?: boolean;
  /** The names under which other findings may report it. */
  readonly blockers?: readonly string[];
}

export interface Complaint extends Pick<Claim, 'reporter' | 'subject' | 'reason'> {
  /** With secrets masked. */
  readonly message: string;
  readonly culprit?: Culprit;
  /** It blocks a workload, and is no fault of the cluster. */
  readonly isOfWorkload: boolean;
}

export interface MachineReport {
  readonly machine: string;
  readonly bootMs: number;
  readonly exits: readonly Exit[];
  /** The elections that its etcd member has won. */
  readonly elections: readonly Election[];
  readonly gauges: readonly Gauge[];
  readonly unread: readonly string[];
}

/** A component has ended, and nobody had asked it to. */
export interface Exit {
  readonly machine: string;
  readonly component: string;
  readonly atMs: number;
  /** `no-memory`: the whole machine ran out of memory. */
  readonly how: 'oom' | 'no-memory' | 'killed' | 'error';
  /** With `oom`: the whole machine lacked memory, so a higher limit would not help. */
  readonly isMachineFull?: true;
  /** `exit code 1` */
  readonly words: string;
  /** Set for a pod. */
  readonly pod?: { readonly namespace: string; readonly name: string };
}

export interface Election {
  readonly component: string;
  readonly winner: string;
  readonly atMs: number;
}

export interface Gauge {
  /** Absent for the component `cluster`. */
  readonly machine?: string;
  /** A program, or `kernel`, `pods`, `machine`, `cluster`. */
  readonly component: string;
  /** `memory`, `files`, `tasks`, `connections`, `database`, `data`, `disk`, `subnets`, `services`, `pool`, a sysctl. */
  readonly resource: string;
  readonly used: number;
  /** 0 means no limit. */
  readonly limit: number;
  /** An upper estimate of the use after the loss of another control plane. Absent if it stays the same. */
  readonly afterLoss?: number;
  readonly pid?: string;
  /** Of a load balancer: the addresses with the most connections. */
  readonly clients?: readonly { readonly address: string; readonly connections: number }[];
}

/** A level of API Priority and Fairness that rejects or queues requests. */
export interface ThrottledLevel {
  readonly name: string;
  readonly machine: string;
  readonly rejected: number;
  readonly waiting: number;
  /** The user's own FlowSchemas that send requests to this level. */
  readonly usersSchemas: readonly string[];
}
