// A recorded cluster: the model's only input. It holds no Secrets, environment values or arbitrary annotations.
// Nested fields keep the names of the Kubernetes API. A field that has its default value may be left out.
import type * as z from 'zod';
import type { EVIDENCE, HEADER, ITEMS } from './collect/schema.ts';

export const RECORDING_VERSION = 1;
/** Counts additions to the format. Without it, a recording does not say who owns an object or what holds state. */
export const RECORDING_REVISION = 5;

/** On a workload, pod, Service or Namespace: marks its outages as accepted. The value is the reason. */
export const ACCEPT_ANNOTATION = 'quorate/accept-outage';

/** On a workload or pod: how its pods make it available, where no sign shows it or a sign misleads. */
export const AVAILABILITY_ANNOTATION = 'quorate/availability';

export type Labels = Record<string, string>;

export interface NotSeen {
  seen: false;
  why: 'forbidden' | 'failed' | 'not-recorded';
  /** The missing permission, such as `list poddisruptionbudgets.policy`, or the error. */
  detail?: string;
}

/** A kind that the cluster does not serve is seen and empty. `namespaces` is set if only these could be listed. */
export type Listed<T> = { seen: true; items: T[]; namespaces?: string[] } | NotSeen;

export interface Requirement {
  key: string;
  operator: string;
  values?: string[];
}

export interface LabelSelector {
  matchLabels?: Labels;
  matchExpressions?: Requirement[];
}

export type NodeSelectorTerm = NonNullable<RecordedPod['nodeAffinity']>[number];
export type Taint = NonNullable<RecordedNode['taints']>[number];
export type Toleration = NonNullable<RecordedPod['tolerations']>[number];
/** `cpu` in thousandths of a CPU; all others in their base unit, such as bytes. */
export type Resources = Record<string, number>;

/** The fields that namespaced objects share. */
export interface Named {
  namespace: string;
  name: string;
  /** The value of ACCEPT_ANNOTATION. */
  accepted?: string;
  /** The value of AVAILABILITY_ANNOTATION. */
  availability?: string;
}

/** What rewrites an object: a tool such as `Helm`, or `operator` with its object as the name. */
export interface Manager {
  tool: string;
  name?: string;
}

export type RecordedNode = Kinds['nodes'];
export type PodAffinityTerm = NonNullable<RecordedPod['podAffinity']>[number];
export type SpreadConstraint = NonNullable<RecordedPod['spread']>[number];
export type HostPort = NonNullable<RecordedPod['hostPorts']>[number];
/** Pods that have succeeded or failed are left out. */
export type RecordedPod = Kinds['pods'];
/** A Deployment, StatefulSet, DaemonSet, or a ReplicaSet that has replicas. */
export type RecordedWorkload = Kinds['deployments'];
export type RecordedService = Kinds['services'];
/** An Ingress, or a route of the Gateway API. */
export type RecordedRoute = Kinds['routes'];
export type RecordedVolume = Kinds['volumes'];
export type RecordedBudget = Kinds['budgets'];
/** One webhook of a configuration. */
export type RecordedWebhook = Kinds['webhooks'];
export type RecordedAutoscaler = Kinds['autoscalers'];
export type RecordedCronJob = Kinds['cronJobs'];
/** Values extracted from a well-known ConfigMap. A ConfigMap that does not exist is left out. */
export type RecordedConfigMap = Kinds['configMaps'];

/** The type of one object of each kind. collect/schema.ts lists the fields. */
export type Kinds = { [K in keyof typeof ITEMS]: z.infer<(typeof ITEMS)[K]> };

export type Kind = keyof Kinds;

export type FactsOutsideApi = z.infer<typeof EVIDENCE>;
export type RecordedCertificate = NonNullable<FactsOutsideApi['certificates']>[number];

export interface Recording extends z.infer<typeof HEADER> {
  /** A kind that is missing counts as not recorded. */
  objects: { [K in Kind]?: Listed<Kinds[K]> };
}

/** Stands for the value of a flag that is not recorded. */
export const HIDDEN_VALUE = '*';

const PLAIN_VALUE = /^(true|false|\d{1,9}(\.\d+)?|(\d+(\.\d+)?(ms|s|m|h))+)$/;
const SECRET_FLAG = /token$|password|secret$/;
const KEPT_FLAGS =
  /^(name|initial-cluster|etcd-servers|advertise-address|authorization-mode|(en|dis)able-admission-plugins|feature-gates|runtime-config|service-cluster-ip-range|cluster-cidr|service-account-issuer|api-audiences|tls-min-version|controllers|oidc-(issuer-url|username-claim|groups-claim))$/;

/** The recorded form of a flag's value. Other values are hidden, because a hash would reveal a short secret. */
export function flagValue(flag: string, value: string): string {
  if (SECRET_FLAG.test(flag)) return HIDDEN_VALUE;
  if (PLAIN_VALUE.test(value)) return value;
  return KEPT_FLAGS.test(flag) ? value.replace(/\/\/[^/@,]*@/g, '//') : HIDDEN_VALUE;
}

export function itemsOf<K extends Kind>({ objects }: Pick<Recording, 'objects'>, kind: K): Kinds[K][] {
  const listed = objects[kind];
  return listed?.seen ? listed.items : [];
}
