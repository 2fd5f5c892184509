// Everything that quorate applies to the API.
import type { ClusterSpec } from '../../spec/types.ts';
import { podNetworkOf } from '../cni.ts';
import { monitoringObjects } from '../monitoring/index.ts';
import type { KubeObject } from '../object.ts';
import { scaledWorkload } from '../slow-machines.ts';
import { awsObjects } from './aws/index.ts';
import { bootstrapObjects } from './bootstrap.ts';
import { defaultDenyPolicy, deniesByDefault } from './cilium/default-deny.ts';
import { refuseHttpRules } from './cilium/refuse-http.ts';
import { corednsObjects } from './coredns.ts';
import { kubeProxyObjects } from './kube-proxy.ts';
import { metricsServerObjects } from './metrics-server.ts';

export { bootstrapTokenSecret } from '../bootstrap-token.ts';

/** access: RBAC and kubeadm's records. The others are add-ons. Groups do not wait for each other. */
type AddonGroup = 'access' | 'networking' | 'dns' | 'metrics';

type AddonGroups = Readonly<Record<AddonGroup, Stages> & Partial<Record<'monitoring' | 'cloud' | 'policies', Stages>>>;

/** Stages are applied in order, the objects of one stage in any order. */
export type Stages = readonly (readonly KubeObject[])[];

interface AddonInput {
  /** PEM, for cluster-info. */
  readonly caCertificate: string;
  /** Hex SHA-256 of the cluster's alertmanager.yml. Default: that of a configuration without receivers. */
  readonly alertmanagerConfig?: string;
  /** false: some Cilium agents lack Envoy. */
  readonly hasEnvoy?: boolean;
}

/** Namespaces come first, then service accounts, RBAC and configuration, then workloads. */
export function addonGroups(spec: ClusterSpec, input: AddonInput): AddonGroups {
  const inStages = (objects: readonly KubeObject[]) => stagesOf(objects.map((object) => scaledWorkload(spec, object)));
  return {
    access: inStages(bootstrapObjects(spec, input.caCertificate)),
    networking: inStages([
      ...(spec.networking.cilium?.kubeProxyReplacement ? [] : kubeProxyObjects(spec)),
      ...podNetworkOf(spec).objects(spec),
      ...(input.hasEnvoy === false ? refuseHttpRules() : []),
    ]),
    dns: inStages(corednsObjects(spec)),
    metrics: inStages(metricsServerObjects(spec)),
    ...(spec.monitoring.enabled ? { monitoring: inStages(monitoringObjects(spec, input.alertmanagerConfig)) } : {}),
    ...(spec.cloud?.provider === 'aws' ? { cloud: inStages(awsObjects(spec)) } : {}),
    ...(deniesByDefault(spec) ? { policies: [[defaultDenyPolicy(spec)]] } : {}),
  };
}

function stagesOf(objects: readonly KubeObject[]): Stages {
  return [objects.filter(isNamespace), objects.filter(isPrerequisite), objects.filter(isLast)].filter(
    (stage) => stage.length > 0,
  );
}

/** All objects in an order in which they can be applied. */
export function addonObjects(spec: ClusterSpec, input: AddonInput): readonly KubeObject[] {
  return Object.values(addonGroups(spec, input)).flat(2);
}

const PREREQUISITES = ['ServiceAccount', 'ClusterRole', 'ClusterRoleBinding', 'Role', 'RoleBinding', 'ConfigMap'];

function isNamespace({ kind }: KubeObject): boolean {
  return kind === 'Namespace';
}

function isPrerequisite({ kind }: KubeObject): boolean {
  return PREREQUISITES.includes(kind);
}

function isLast(object: KubeObject): boolean {
  return !isNamespace(object) && !isPrerequisite(object);
}
