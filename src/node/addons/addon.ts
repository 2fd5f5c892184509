// What an add-on is, and the marks on its objects that change how they are applied.

import type { ManifestName } from '../../artifacts/addons/index.ts';
import { type AddonFiles, manifestArtifact } from '../../artifacts/catalog.ts';
import type { ManifestArtifact } from '../../artifacts/types.ts';
import type { Part } from '../../spec/owners.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { KubeObject } from '../object.ts';

export type Kind = readonly [apiVersion: string, kind: string];
export type ObjectName = Pick<KubeObject, 'kind' | 'metadata'>;

/** What objects depend on besides cluster.yaml. */
export interface AddonInput {
  /** PEM, for cluster-info. */
  readonly caCertificate: string;
  /** Hex SHA-256 of the cluster's alertmanager.yml. Default: that of a configuration without receivers. */
  readonly alertmanagerConfig?: string;
  /** PEM: the CA certificate of the ClusterMesh. */
  readonly meshCa?: string;
  /** false: some Cilium agents lack Envoy. Absent: unknown. */
  readonly hasEnvoy?: boolean;
  /** Something beside flannel enforces NetworkPolicies. */
  readonly hasPolicyEnforcer?: boolean;
  /** Names of the nodes that were joined by hand, sorted. */
  readonly manualNodes?: readonly string[];
  /** The add-on objects that the cluster has. */
  readonly applied?: readonly ObjectName[];
}

/** API objects that quorate applies together. Plans, removal, health, the firewall and docs follow from it. */
export interface Addon {
  readonly id: string;
  /** For the manual: what it is, and which setting switches it on. */
  readonly about: string;
  readonly setting?: string;
  /** A cluster has the add-on only where quorate owns this part. */
  readonly part: Part;
  /** Default: always. */
  readonly isWanted?: (spec: ClusterSpec) => boolean;
  readonly images?: AddonFiles['images'];
  readonly manifests?: AddonFiles['manifests'];
  readonly objects: (spec: ClusterSpec, input: AddonInput) => readonly KubeObject[];
  /**
   * The step that applies the objects; add-ons can share one. `after`: the node-local load balancers, the kubelets'
   * serving certificates, or a change of the pod network. Default: as soon as the API responds.
   */
  readonly step: {
    readonly id: string;
    readonly lane: string;
    readonly after?: 'node-balancers' | 'certificates' | 'pod-network';
  };
  /** Objects that a new cluster gets once DNS is ready. */
  readonly canWait?: (object: KubeObject) => boolean;
  /** Objects that are deleted unless `objects` has them. Namespaces and definitions stay: they hold users' objects. */
  readonly removable?: (spec: ClusterSpec, input: AddonInput) => readonly ObjectName[];
  /** The plan's warning when the add-on is switched off. */
  readonly whenRemoved?: string;
  /** The name under which it creates PersistentVolumes. A plan that removes the add-on names them. */
  readonly provisioner?: string;
  /** Kinds of its objects besides COMMON_KINDS. Of a kind with several versions, the first that is served counts. */
  readonly kinds?: readonly Kind[];
  /** Kinds that its own CustomResourceDefinitions define. */
  readonly customKinds?: readonly Kind[];
  /** Users may have installed it themselves, so objects without quorate's label are never overwritten. */
  readonly mayBeForeign?: true;
  /** A namespace of its own, which is exempt from denying connections by default. */
  readonly namespace?: string;
  /** Ports on nodes that only the cluster may use. */
  readonly ports?: { readonly tcp: readonly number[]; readonly udp: readonly number[] };
}

/** An object that changes one of upstream's. Its fields are a JSON merge patch; containers and env merge by name. */
export interface UpstreamPatch extends KubeObject {
  readonly upstream: ManifestArtifact;
}

/** Names objects of a manifest. Plans need only the name and the patch, so they work without the file. */
export function upstreamObjects(
  spec: ClusterSpec,
  manifest: ManifestName,
): (kind: Kind, metadata: KubeObject['metadata'], patch?: object) => UpstreamPatch {
  const upstream = manifestArtifact(manifest, spec.kubernetesVersion);
  return ([apiVersion, kind], metadata, patch) => ({ apiVersion, kind, metadata, upstream, ...patch });
}

/** An object that is created once and is then the user's to edit. Removal keeps it if it was edited. */
export interface Seed extends KubeObject {
  /** `randomKey`: a key of a Secret that gets a random value. */
  readonly seed: { readonly randomKey?: string };
}

export function seed(object: KubeObject, options: Seed['seed'] = {}): Seed {
  return { ...object, seed: options };
}

/** On objects that users name: tells quorate's from a copy under another name. */
export const NAME_ANNOTATION = 'quorate/name';

/** On an admission policy: the resource of its parameters, such as `leases.coordination.k8s.io`. */
export const PARAMS_ANNOTATION = 'quorate/params';

/** The field manager that creates the objects of `quorate backup restore`. */
export const RESTORE_MANAGER = 'quorate-restore';

const RBAC = 'rbac.authorization.k8s.io/v1';

export const KINDS = {
  namespace: ['v1', 'Namespace'],
  serviceAccount: ['v1', 'ServiceAccount'],
  configMap: ['v1', 'ConfigMap'],
  secret: ['v1', 'Secret'],
  service: ['v1', 'Service'],
  daemonSet: ['apps/v1', 'DaemonSet'],
  deployment: ['apps/v1', 'Deployment'],
  disruptionBudget: ['policy/v1', 'PodDisruptionBudget'],
  clusterRole: [RBAC, 'ClusterRole'],
  clusterRoleBinding: [RBAC, 'ClusterRoleBinding'],
  role: [RBAC, 'Role'],
  roleBinding: [RBAC, 'RoleBinding'],
  definition: ['apiextensions.k8s.io/v1', 'CustomResourceDefinition'],
} as const satisfies Record<string, Kind>;

export const COMMON_KINDS: readonly Kind[] = Object.values(KINDS);
