// The result of the model, which is also the output of `quorate assess -o json`.
// Every string may hold names from the cluster: renderers must escape it.

import type { Kind } from './recording.ts';

/** From best to worst. `unknown` never counts as fine. */
export const OUTCOMES = ['keeps-serving', 'unknown', 'returns', 'stays-down'] as const;
export type Outcome = (typeof OUTCOMES)[number];

export interface ObjectName {
  kind: string;
  namespace?: string;
  name: string;
}

export interface Failure {
  kind: 'node' | 'zone' | 'drain' | 'cold-start' | 'combination';
  /** The node or zone. */
  name: string;
}

/** Seconds after the failure. */
export interface Duration {
  min: number;
  max: number;
}

/** What a failure does to one thing. */
export interface Impact {
  /** A Service, a workload without a Service, or kind `Cluster` with the name API, Endpoint, Nodes or Pods. */
  subject: ObjectName;
  /** Set if the cluster itself needs the subject. */
  role?: 'api' | 'dns' | 'pod-network' | 'webhook';
  /** `keeps-serving` is listed only if replicas do not return, or a drain is blocked. */
  outcome: Outcome;
  /** For `unknown`: it does stop, and only its return is unknown. This counts as an outage. */
  stops?: boolean;
  /** For `returns`: how long it is down, unless it waits for a new node. For `keeps-serving`: its failover. */
  seconds?: Duration;
  /** A stable code for the cause, such as `single-replica`, `local-volume` or `insufficient-resources`. */
  cause: string;
  /** A clause without a full stop, such as `both pods are there`. It never names the lost node. */
  why: string;
  /** What `why` says beyond the cause: lost data, and more for `single-replica` and `all-replicas`. */
  remark?: string;
  /** The drain never ends. */
  blocksDrain?: boolean;
  /** What showed how its pods make it available, such as `its port 2380`. */
  sign?: string;
  /** The Ingresses and routes that need it, also through other Services. */
  routes?: (ObjectName & { hosts?: string[] })[];
  /** The Services and workloads that name it, or keep a volume on it. */
  neededBy?: ObjectName[];
  /** The annotation's value, or why no client notices. An accepted impact is listed, and not counted. */
  accepted?: string;
  /** IDs in `fixes`. All are needed. */
  fixes: string[];
}

/** One failure, or several of one kind with equal impacts. */
export interface Scenario {
  kind: Failure['kind'];
  /** The nodes or zones, each of which fails alone. For a combination: the nodes that fail together. */
  names: string[];
  /** The worst outcome that is not accepted. */
  outcome: Outcome;
  api: Outcome;
  /** Worst first. What is not listed keeps serving. */
  impacts: Impact[];
}

export interface Fix {
  id: string;
  /** An imperative sentence without a full stop. */
  title: string;
  /** Fixes with the same action differ only in their subject. */
  action?: string;
  subject?: ObjectName;
  /** For `kubectl patch KIND NAME -n NAMESPACE --type TYPE -p BODY`. */
  patch?: { target: ObjectName; type: 'merge' | 'strategic' | 'json'; body: unknown };
  /** A patch that is not safe to apply as it is. `note` says why. */
  draft?: Fix['patch'];
  /** What to consider first, or where to make the change. Sentences. */
  note?: string;
  /** An argument list, where there is a command and no patch. */
  command?: string[];
  /** Set if the model applied the fix and simulated the failures again, and the outage was gone. */
  simulated?: boolean;
  /** The number of failures with an outage that it helps against, and of drains that stop something or never end. */
  failures: number;
  drains: number;
}

/** How the pods of an application make it available. `unknown`: they may need a majority, or all members. */
export type Pattern =
  | 'majority'
  | 'primary-standby'
  | 'replicated'
  | 'sharded'
  | 'independent'
  | 'singleton'
  | 'per-node'
  | 'controller'
  | 'monitoring'
  | 'unknown';

export interface Recognised {
  subject: ObjectName;
  pattern: Pattern;
  sign: string;
}

/** What an application needs, and the single failure that harms it most. */
export interface Link extends Pick<Impact, 'subject' | 'role' | 'outcome' | 'stops' | 'seconds' | 'sign' | 'fixes'> {
  failure: Failure;
  /** The failure takes `lost` of its `pods` ready pods. */
  lost: number;
  pods: number;
  cause?: string;
  why?: string;
  remark?: string;
}

export interface Application {
  name: string;
  /** Users reach the first four. The others are listed only if a failure harms them. */
  kind: 'host' | 'route' | 'service' | 'workload' | 'cluster' | 'internal' | 'controller' | 'monitoring';
  /** A dashboard or a monitoring tool: it comes after the applications and the cluster itself. */
  minor?: boolean;
  /** Of the worst single failure. */
  outcome: Outcome;
  /** Why it does not serve now. */
  down?: string;
  /** Why it is not known to keep serving. */
  unknown?: string;
  accepted?: string;
  weakest?: Link;
  /** For all links that a failure harms, the weakest first. */
  fixes: string[];
  /** The losses that stop it, or may. */
  failures: (Failure & { outcome: Outcome })[];
}

/** A node pool, or all spot nodes. Its loss is reported, and not counted. */
export interface PoolLoss {
  /** Left out for the spot nodes. */
  pool?: string;
  nodes: number;
  /** The applications that stop. */
  stops: string[];
}

/** A weakness that needs no failure, such as a certificate that expires. */
export interface Risk {
  code: string;
  severity: 'critical' | 'warning';
  subject?: ObjectName;
  message: string;
  accepted?: string;
  fixes: string[];
}

export interface Unknown {
  code: string;
  /** What could not be seen, and what is therefore not known. */
  message: string;
  kind?: Kind;
  subject?: ObjectName;
  /** The missing permission. */
  permission?: string;
}

export interface NotModelled {
  code: string;
  message: string;
  /** Up to ten objects that it applies to. Empty if it applies to every cluster. */
  examples: ObjectName[];
}

export interface ControlPlane {
  distribution: 'quorate' | 'kubeadm' | 'kubespray' | 'k3s' | 'rke2' | 'k0s' | 'talos' | 'managed' | 'unknown';
  /** `outside`: on machines that are not nodes, such as a provider's. */
  location: 'nodes' | 'outside' | 'unknown';
  /** Machines that run an API server. */
  apiServers: string[];
  /** Machines that run an etcd voter. Empty if they are not known. */
  etcdMembers: string[];
}

export interface NodeSummary {
  name: string;
  zone?: string;
  ready: boolean;
  controlPlane: boolean;
  pods: number;
}

/** Counts of failures. Each failure is in at most one of `outages`, `blocked` and `unknown`. */
export interface Tally {
  total: number;
  /** Something stops that is not accepted. */
  outages: number;
  /** Of `outages`: something does not return by itself. */
  staysDown: number;
  /** Drains that stop nothing and never end. */
  blocked: number;
  unknown: number;
}

export interface Findings {
  version: 1;
  /** Of the recording. */
  revision?: number;
  recordedAt: string;
  name?: string;
  /** `at-risk`: an outage, a blocked drain or a critical risk. `unknown`: none of these, but something was not seen. */
  verdict: 'survives' | 'unknown' | 'at-risk';
  /** Losses of one node or one zone, and the combination if one was asked for. */
  losses: Tally;
  drains: Tally;
  controlPlane: ControlPlane;
  /** `assumed`: the controller manager's flags were not seen. `tolerationSeconds` is what new pods get. */
  timings: { graceSeconds: number; tolerationSeconds: number; assumed: boolean };
  nodes: NodeSummary[];
  /** Worst first. */
  applications: Application[];
  patterns: Recognised[];
  pools: PoolLoss[];
  /** Worst first. */
  scenarios: Scenario[];
  risks: Risk[];
  /** In the order of the applications: those that users reach come first. */
  fixes: Fix[];
  unknowns: Unknown[];
  notModelled: NotModelled[];
}

export interface Options {
  /** Reports only these namespaces, and what they or the whole cluster need. All pods still count for scheduling. */
  namespaces?: string[];
}

/** Nodes and zones that fail together. */
export interface Loss {
  nodes?: string[];
  zones?: string[];
  pools?: string[];
  /** All spot nodes. */
  spot?: boolean;
}

/** What a loss does to one Service. */
export interface Prediction extends Pick<Impact, 'outcome' | 'stops' | 'seconds' | 'cause' | 'why'> {
  /** If it loses some endpoints: for how long a share of new connections still goes to them. */
  degradedSeconds?: Duration;
}
