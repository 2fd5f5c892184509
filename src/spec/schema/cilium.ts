// spec.networking.cilium

import * as z from 'zod';
import { CIDR_PATTERN, IPV4_PATTERN } from '../network/cidr.ts';
import { fieldDocs, patternString } from './field.ts';

const clusterName = () =>
  patternString(
    /^[a-z0-9]([-a-z0-9]{0,30}[a-z0-9])?$/,
    'is not a valid name: lower-case letters, digits and -, at most 32 characters',
  );
const network = () => patternString(CIDR_PATTERN, 'is not an IPv4 network (address/prefix length)');

const PEER = {
  clusterName: 'west',
  clusterID: 2,
  podSubnet: '10.44.0.0/16',
  nodeNetworks: ['10.88.0.0/24'],
  addresses: ['10.88.0.11'],
};

const peer = z.strictObject({
  clusterName: fieldDocs(clusterName(), "As in the peer's cluster.yaml.", PEER.clusterName),
  clusterID: fieldDocs(z.int().min(1).max(511), "As in the peer's cluster.yaml.", PEER.clusterID),
  podSubnet: fieldDocs(
    network(),
    "As in the peer's cluster.yaml. Pod subnets in a mesh must not overlap.",
    PEER.podSubnet,
  ),
  nodeNetworks: fieldDocs(
    z.array(network()).min(1),
    "The networks of all its nodes. Every host in them can send packets into this cluster's pod network.",
    PEER.nodeNetworks,
  ),
  addresses: fieldDocs(
    z.array(patternString(IPV4_PATTERN, 'is not an IPv4 address')).min(1),
    'Its control planes. If it has only one, also its first worker.',
    PEER.addresses,
  ),
});

const mesh = z.strictObject({
  caFile: fieldDocs(
    patternString(/^~?\/./, 'is not a path that starts with / or ~/'),
    "PEM file on the operator's host with the CA certificate and key that all clusters share. It is created if neither this host nor the cluster has a CA.",
    '~/mesh-ca.pem',
  ),
  peers: fieldDocs(z.array(peer), 'The other clusters. Each must list this one too.', [PEER]),
});

export const cilium = z.strictObject({
  routing: fieldDocs(
    z.enum(['tunnel', 'native']).optional(),
    'How packets reach pods on other machines. tunnel: in VXLAN on networking.vxlanPort, through any network. native: by routes, ' +
      'without encapsulation, for machines in one layer 2 network. Default: tunnel.',
    'tunnel',
  ),
  kubeProxyReplacement: fieldDocs(
    z.boolean().optional(),
    'true: Cilium serves Services, and there is no kube-proxy. Default: false.',
    true,
  ),
  hubble: fieldDocs(
    z.boolean().optional(),
    'Records connections for `quorate hubble`, the dashboard and the metrics. Default: true.',
    true,
  ),
  clusterName: fieldDocs(
    clusterName().optional(),
    "Cilium's name for the cluster. After a change, restart all workloads. Default: default.",
    'east',
  ),
  clusterID: fieldDocs(
    z.int().min(0).max(511).optional(),
    "Cilium's ID for the cluster, 1 to 255. It needs a clusterName. After a change, restart all workloads. Default: 0, no ID.",
    7,
  ),
  mesh: fieldDocs(
    mesh.optional(),
    'ClusterMesh: Services and policies across clusters. See docs/guides/pod-networks.md#clustermesh.',
    { caFile: '~/mesh-ca.pem', peers: [PEER] },
  ),
  extraConfig: fieldDocs(
    z.record(z.string(), z.unknown()).optional(),
    'More keys of the ConfigMap cilium-config, for agents and the operator. A change restarts the agents one node at a ' +
      'time. See docs/guides/pod-networks.md#ciliums-features.',
    { 'tofqdns-min-ttl': 300 },
  ),
});
