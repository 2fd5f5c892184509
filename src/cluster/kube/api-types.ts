// The official library's types, corrected to the JSON that the API sends and accepts.
import type * as k8s from '@kubernetes/client-node';

/** The API requires six decimal places, so the three of toISOString() must not compile. */
type MicroTime = string & { readonly decimalPlaces: 6 };
/** By name, because the compiler cannot tell the library's MicroTime from a Date. */
type MicroTimeField = 'acquireTime' | 'renewTime' | 'eventTime' | 'lastObservedTime';

type Dashed<S> = S extends `${infer Head}_${infer Tail}` ? `${Head}-${Dashed<Tail>}` : S;
/** The library writes `_continue`, `_default` and `_from` for reserved words, and `_` for the dashes of extensions. */
type FieldName<K> = K extends `_${infer Name}` ? Name : K extends `x_kubernetes_${string}` ? Dashed<K> : K;

type Wire<T> = unknown extends T
  ? T
  : T extends Date
    ? string
    : T extends readonly (infer Item)[]
      ? Wire<Item>[]
      : T extends object
        ? { [K in keyof T as FieldName<K>]: K extends MicroTimeField ? MicroTime : Wire<T[K]> }
        : T;

export type CoreV1Event = Wire<k8s.CoreV1Event>;
export type KubernetesObject = Wire<k8s.KubernetesObject>;
export type RbacV1Subject = Wire<k8s.RbacV1Subject>;
export type V1APIResourceList = Wire<k8s.V1APIResourceList>;
export type V1APIService = Wire<k8s.V1APIService>;
export type V1CSIDriver = Wire<k8s.V1CSIDriver>;
export type V1CertificateSigningRequest = Wire<k8s.V1CertificateSigningRequest>;
export type V1ClusterRole = Wire<k8s.V1ClusterRole>;
export type V1ClusterRoleBinding = Wire<k8s.V1ClusterRoleBinding>;
export type V1ConfigMap = Wire<k8s.V1ConfigMap>;
export type V1Container = Wire<k8s.V1Container>;
export type V1ContainerPort = Wire<k8s.V1ContainerPort>;
export type V1ContainerStatus = Wire<k8s.V1ContainerStatus>;
export type V1CronJob = Wire<k8s.V1CronJob>;
export type V1CustomResourceDefinition = Wire<k8s.V1CustomResourceDefinition>;
export type V1DaemonSet = Wire<k8s.V1DaemonSet>;
export type V1DeleteOptions = Wire<k8s.V1DeleteOptions>;
export type V1Deployment = Wire<k8s.V1Deployment>;
export type V1EndpointSlice = Wire<k8s.V1EndpointSlice>;
export type V1Ingress = Wire<k8s.V1Ingress>;
export type V1LabelSelector = Wire<k8s.V1LabelSelector>;
export type V1Lease = Wire<k8s.V1Lease>;
export type V1LifecycleHandler = Wire<k8s.V1LifecycleHandler>;
export type V1ListMeta = Wire<k8s.V1ListMeta>;
export type V1MutatingWebhookConfiguration = Wire<k8s.V1MutatingWebhookConfiguration>;
export type V1Namespace = Wire<k8s.V1Namespace>;
export type V1NetworkPolicy = Wire<k8s.V1NetworkPolicy>;
export type V1Node = Wire<k8s.V1Node>;
export type V1NodeList = Wire<k8s.V1NodeList>;
export type V1ObjectMeta = Wire<k8s.V1ObjectMeta>;
export type V1OwnerReference = Wire<k8s.V1OwnerReference>;
export type V1PersistentVolume = Wire<k8s.V1PersistentVolume>;
export type V1PersistentVolumeClaim = Wire<k8s.V1PersistentVolumeClaim>;
export type V1FlowSchema = Wire<k8s.V1FlowSchema>;
export type V1LimitRange = Wire<k8s.V1LimitRange>;
export type V1PodTemplateSpec = Wire<k8s.V1PodTemplateSpec>;
export type V1ReplicaSet = Wire<k8s.V1ReplicaSet>;
export type V1SubjectAccessReview = Wire<k8s.V1SubjectAccessReview>;
export type V1Pod = Wire<k8s.V1Pod>;
export type V1PodDisruptionBudget = Wire<k8s.V1PodDisruptionBudget>;
export type V1PodSpec = Wire<k8s.V1PodSpec>;
export type V1PolicyRule = Wire<k8s.V1PolicyRule>;
export type V1Role = Wire<k8s.V1Role>;
export type V1RoleBinding = Wire<k8s.V1RoleBinding>;
export type V1Secret = Wire<k8s.V1Secret>;
export type V1Service = Wire<k8s.V1Service>;
export type V1ServiceAccount = Wire<k8s.V1ServiceAccount>;
export type V1StatefulSet = Wire<k8s.V1StatefulSet>;
export type V1Status = Wire<k8s.V1Status>;
export type V1Toleration = Wire<k8s.V1Toleration>;
export type V1ValidatingWebhookConfiguration = Wire<k8s.V1ValidatingWebhookConfiguration>;
export type V1Volume = Wire<k8s.V1Volume>;
export type V1VolumeAttachment = Wire<k8s.V1VolumeAttachment>;
