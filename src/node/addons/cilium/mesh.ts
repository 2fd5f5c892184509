// ClusterMesh, with the names of upstream's Helm chart. addons/cilium/mesh-certificates.ts adds the certificates.
import { ADDON_FILES } from '../../../artifacts/catalog.ts';
import { caBundleDigest } from '../../../pki/inspect.ts';
import { MESH_SECRETS } from '../../../pki/mesh.ts';
import { meshOf, peerNetworks } from '../../../spec/network/mesh.ts';
import { ETCD_CLIENT_PORT, MESH_NODE_PORT } from '../../../spec/network/ports.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { type KubeObject, toYaml } from '../../object.ts';
import type { Addon } from '../addon.ts';
import { clusterRole, clusterRoleBinding, configMap, serviceAccount } from '../rbac.ts';
import { disruptionBudget, NO_SURGE_STRATEGY, replicaCount, restartOn } from '../replicated.ts';
import { NAMESPACE_LABEL } from './default-deny.ts';
import { peersSecret } from './mesh-clients.ts';
import { MESH_LABELS, MESH_NAME, MESH_USERS, meshPodSpec } from './mesh-pod.ts';

const NAMESPACE = 'kube-system';
const METADATA = { name: MESH_NAME, namespace: NAMESPACE, labels: MESH_LABELS };

export const clusterMesh: Addon = {
  id: 'clustermesh',
  about: "Cilium's clustermesh-apiserver",
  setting: 'networking.cilium.mesh',
  part: 'pod-network',
  ...ADDON_FILES.clustermesh,
  objects: (spec, { meshCa }) => [
    ...besideDeployment(spec, caBundleDigest(meshCa)),
    deployment(spec, caBundleDigest(meshCa)),
    ...disruptionBudget(spec, MESH_NAME, MESH_LABELS),
  ],
  step: { id: 'mesh-objects', lane: 'mesh' },
  removable: (spec) => [
    ...['Deployment', 'PodDisruptionBudget'].map((kind) => ({ kind, metadata: METADATA })),
    ...besideDeployment(spec, ''),
    ...(meshOf(spec) ? [] : MESH_SECRETS).map((name) => ({ kind: 'Secret', metadata: { name, namespace: NAMESPACE } })),
  ],
  whenRemoved: "global Services lose their pods in other clusters, and this cluster's copy of the mesh's CA is deleted",
  kinds: [['cilium.io/v2', 'CiliumClusterwideNetworkPolicy']],
  mayBeForeign: true,
};

const WATCHED = {
  '': ['namespaces', 'services'],
  'apiextensions.k8s.io': ['customresourcedefinitions'],
  'cilium.io': ['ciliumendpoints', 'ciliumendpointslices', 'ciliumidentities', 'ciliumnodes'],
  'discovery.k8s.io': ['endpointslices'],
};

function besideDeployment(spec: ClusterSpec, caDigest: string): readonly KubeObject[] {
  const peers = meshOf(spec)?.peers ?? [];
  // Upstream's authMode cluster: a peer that is removed loses its etcd user.
  const users = peers.map(({ clusterName }) => ({ name: `remote-${clusterName}`, role: 'remote' }));
  const verbs = ['get', 'list', 'watch'];
  return [
    serviceAccount(NAMESPACE, MESH_NAME),
    clusterRole(
      MESH_NAME,
      Object.entries(WATCHED).map(([group, resources]) => ({ apiGroups: [group], resources, verbs })),
    ),
    clusterRoleBinding(MESH_NAME, MESH_NAME, { kind: 'ServiceAccount', name: MESH_NAME, namespace: NAMESPACE }),
    configMap(NAMESPACE, MESH_USERS, { 'users.yaml': toYaml({ users }) }),
    peersSecret('local', peers, caDigest),
    peersSecret('remote', peers, caDigest),
    service(spec),
    policy(spec),
  ];
}

function deployment(spec: ClusterSpec, caDigest: string): KubeObject {
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: METADATA,
    spec: {
      replicas: replicaCount(spec),
      selector: { matchLabels: MESH_LABELS },
      strategy: NO_SURGE_STRATEGY,
      // Peers, users and certificates are reloaded. etcd reads its CA only at startup.
      template: { metadata: { labels: MESH_LABELS, ...restartOn(caDigest) }, spec: meshPodSpec(spec) },
    },
  };
}

function service(spec: ClusterSpec): KubeObject {
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: METADATA,
    spec: {
      type: 'NodePort',
      selector: MESH_LABELS,
      ports: [{ port: ETCD_CLIENT_PORT, nodePort: MESH_NODE_PORT }],
      // Keeps the client's address, which the policy needs.
      externalTrafficPolicy: 'Local',
      // A client that changes replicas has to read everything again.
      sessionAffinity: replicaCount(spec) > 1 ? 'ClientIP' : 'None',
    },
  };
}

/** NodePorts bypass the firewall's input chain, and without kube-proxy all of nftables. */
function policy(spec: ClusterSpec): KubeObject {
  const fromCIDR = peerNetworks(spec);
  // A connected peer's nodes count as remote-node, which no CIDR matches.
  const sources = [{ fromEntities: ['host', 'remote-node'] }, ...(fromCIDR.length === 0 ? [] : [{ fromCIDR }])];
  return {
    apiVersion: 'cilium.io/v2',
    kind: 'CiliumClusterwideNetworkPolicy',
    metadata: { name: `quorate-${MESH_NAME}` },
    spec: {
      endpointSelector: { matchLabels: { [NAMESPACE_LABEL]: NAMESPACE, ...MESH_LABELS } },
      ingress: sources.map((from) => ({
        ...from,
        toPorts: [{ ports: [{ port: String(ETCD_CLIENT_PORT), protocol: 'TCP' }] }],
      })),
    },
  };
}
