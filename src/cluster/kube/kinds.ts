// The kinds that quorate's code names: where the API serves them, and their types.
import type * as k8s from './api-types.ts';

export interface Resource<T = unknown, Namespaced extends boolean = boolean> {
  readonly apiVersion: string;
  readonly plural: string;
  readonly namespaced: Namespaced;
  /** Only for the compiler. */
  readonly object?: T;
}

function namespaced<T>(apiVersion: string, plural: string): Resource<T, true> {
  return { apiVersion, plural, namespaced: true };
}

function clusterWide<T>(apiVersion: string, plural: string): Resource<T, false> {
  return { apiVersion, plural, namespaced: false };
}

/** The parts of a CiliumNode that are read (pkg/k8s/apis/cilium.io/v2/types.go). */
export interface CiliumNode {
  readonly metadata: k8s.V1ObjectMeta & { readonly name: string };
  readonly spec?: {
    readonly addresses?: readonly { readonly type?: string; readonly ip?: string }[];
    readonly health?: { readonly ipv4?: string };
  };
}

interface ServiceL2Status extends k8s.KubernetesObject {
  readonly status?: { readonly node?: string; readonly serviceName?: string; readonly serviceNamespace?: string };
}

interface ServiceBGPStatus extends k8s.KubernetesObject {
  readonly status?: ServiceL2Status['status'] & { readonly peers?: readonly string[] };
}

export const RESOURCES = {
  ConfigMap: namespaced<k8s.V1ConfigMap>('v1', 'configmaps'),
  Event: namespaced<k8s.CoreV1Event>('v1', 'events'),
  Namespace: clusterWide<k8s.V1Namespace>('v1', 'namespaces'),
  Node: clusterWide<k8s.V1Node>('v1', 'nodes'),
  PersistentVolume: clusterWide<k8s.V1PersistentVolume>('v1', 'persistentvolumes'),
  PersistentVolumeClaim: namespaced<k8s.V1PersistentVolumeClaim>('v1', 'persistentvolumeclaims'),
  Pod: namespaced<k8s.V1Pod>('v1', 'pods'),
  Secret: namespaced<k8s.V1Secret>('v1', 'secrets'),
  LimitRange: namespaced<k8s.V1LimitRange>('v1', 'limitranges'),
  Service: namespaced<k8s.V1Service>('v1', 'services'),
  ServiceAccount: namespaced<k8s.V1ServiceAccount>('v1', 'serviceaccounts'),
  MutatingWebhookConfiguration: clusterWide<k8s.V1MutatingWebhookConfiguration>(
    'admissionregistration.k8s.io/v1',
    'mutatingwebhookconfigurations',
  ),
  ValidatingWebhookConfiguration: clusterWide<k8s.V1ValidatingWebhookConfiguration>(
    'admissionregistration.k8s.io/v1',
    'validatingwebhookconfigurations',
  ),
  CustomResourceDefinition: clusterWide<k8s.V1CustomResourceDefinition>(
    'apiextensions.k8s.io/v1',
    'customresourcedefinitions',
  ),
  APIService: clusterWide<k8s.V1APIService>('apiregistration.k8s.io/v1', 'apiservices'),
  DaemonSet: namespaced<k8s.V1DaemonSet>('apps/v1', 'daemonsets'),
  Deployment: namespaced<k8s.V1Deployment>('apps/v1', 'deployments'),
  ReplicaSet: namespaced<k8s.V1ReplicaSet>('apps/v1', 'replicasets'),
  StatefulSet: namespaced<k8s.V1StatefulSet>('apps/v1', 'statefulsets'),
  CertificateSigningRequest: clusterWide<k8s.V1CertificateSigningRequest>(
    'certificates.k8s.io/v1',
    'certificatesigningrequests',
  ),
  Lease: namespaced<k8s.V1Lease>('coordination.k8s.io/v1', 'leases'),
  EndpointSlice: namespaced<k8s.V1EndpointSlice>('discovery.k8s.io/v1', 'endpointslices'),
  IngressClass: clusterWide<k8s.KubernetesObject>('networking.k8s.io/v1', 'ingressclasses'),
  NetworkPolicy: namespaced<k8s.V1NetworkPolicy>('networking.k8s.io/v1', 'networkpolicies'),
  PodDisruptionBudget: namespaced<k8s.V1PodDisruptionBudget>('policy/v1', 'poddisruptionbudgets'),
  ClusterRole: clusterWide<k8s.V1ClusterRole>('rbac.authorization.k8s.io/v1', 'clusterroles'),
  ClusterRoleBinding: clusterWide<k8s.V1ClusterRoleBinding>('rbac.authorization.k8s.io/v1', 'clusterrolebindings'),
  Role: namespaced<k8s.V1Role>('rbac.authorization.k8s.io/v1', 'roles'),
  RoleBinding: namespaced<k8s.V1RoleBinding>('rbac.authorization.k8s.io/v1', 'rolebindings'),
  CSIDriver: clusterWide<k8s.V1CSIDriver>('storage.k8s.io/v1', 'csidrivers'),
  StorageClass: clusterWide<k8s.KubernetesObject>('storage.k8s.io/v1', 'storageclasses'),
  VolumeAttachment: clusterWide<k8s.V1VolumeAttachment>('storage.k8s.io/v1', 'volumeattachments'),
  CiliumClusterwideNetworkPolicy: clusterWide<k8s.KubernetesObject>('cilium.io/v2', 'ciliumclusterwidenetworkpolicies'),
  CiliumNetworkPolicy: namespaced<k8s.KubernetesObject>('cilium.io/v2', 'ciliumnetworkpolicies'),
  CiliumNode: clusterWide<CiliumNode>('cilium.io/v2', 'ciliumnodes'),
  ServiceBGPStatus: namespaced<ServiceBGPStatus>('metallb.io/v1beta1', 'servicebgpstatuses'),
  ServiceL2Status: namespaced<ServiceL2Status>('metallb.io/v1beta1', 'servicel2statuses'),
};

export type KnownKind = keyof typeof RESOURCES;
export type ObjectOf<K extends KnownKind> = NonNullable<(typeof RESOURCES)[K]['object']>;
