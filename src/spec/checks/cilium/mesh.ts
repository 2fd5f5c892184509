// networking.cilium.mesh: what one cluster.yaml can tell about a ClusterMesh.

import { DEFAULTS } from '../../defaults.ts';
import {
  type Cidr,
  cidrContains,
  cidrsOverlap,
  formatCidr,
  hasHostBits,
  parseCidr,
  parseIPv4,
  splitFamilies,
} from '../../network/cidr.ts';
import { invalid, type SpecFinding, type SpecPath } from '../../problem.ts';
import type { Draft } from '../../shape.ts';
import type { MeshPeer } from '../../types.ts';
import { MAX_CLUSTERS, MAX_CLUSTERS_KEY } from '../../upstream/cilium.ts';
import type { SpecView } from '../view.ts';

const MESH: SpecPath = ['spec', 'networking', 'cilium', 'mesh'];

type Peer = NonNullable<Draft<MeshPeer>> & { readonly path: SpecPath; readonly title: string };

export function* checkMesh(view: SpecView): Iterable<SpecFinding> {
  const { cilium, podSubnet } = view.spec.networking ?? {};
  if (!cilium?.mesh) return;
  const needs = (what: string, fix: string) => invalid(MESH, `a mesh needs ${what}`, fix, { at: 'key' });
  if (cilium.clusterID === undefined || cilium.clusterID === 0)
    yield needs('a clusterName and a clusterID', 'write beside mesh, for example: clusterName: east, clusterID: 1');
  if (cilium.routing === 'native')
    yield needs('tunnels: nodes have no routes to the pods of peers', 'write: routing: tunnel');
  if (splitFamilies(podSubnet ?? '').v6) yield needs('a cluster without IPv6', 'remove the IPv6 subnets, or the mesh');
  const peers = (cilium.mesh.peers ?? []).map((peer, index) => ({
    ...peer,
    path: [...MESH, 'peers', index],
    title: `peer ${peer?.clusterName ?? index + 1}`,
  }));
  const highest = Number(cilium.extraConfig?.[MAX_CLUSTERS_KEY] ?? MAX_CLUSTERS[0]);
  for (const [index, peer] of peers.entries()) {
    yield* checkIdentity(peer, [{ ...cilium, path: MESH, title: 'this cluster' }, ...peers.slice(0, index)], highest);
    yield* checkAddresses(view, peer);
  }
  yield* checkOverlaps(view, peers);
}

function* checkIdentity(peer: Peer, others: readonly Peer[], highest: number): Iterable<SpecFinding> {
  const { path, title, clusterName, clusterID } = peer;
  for (const key of ['clusterName', 'clusterID'] as const) {
    const same = peer[key] && others.find((other) => other[key] === peer[key]);
    const fix = `give each cluster its own ${key}, and list only the other clusters`;
    if (same) yield invalid([...path, key], `${title} has the same ${key} as ${same.title}`, fix);
  }
  if (clusterName === DEFAULTS.ciliumClusterName)
    yield invalid(
      [...path, 'clusterName'],
      `no cluster in a mesh can be named ${clusterName}`,
      "write the peer's clusterName",
    );
  if ((clusterID ?? 0) > highest)
    yield invalid([...path, 'clusterID'], `the clusterID of ${title} is above ${highest}`, `use 1 to ${highest}`);
}

function* checkAddresses(
  { machines }: SpecView,
  { path, title, addresses, nodeNetworks }: Peer,
): Iterable<SpecFinding> {
  const networks = (nodeNetworks ?? []).flatMap((text) => parseCidr(text ?? '') ?? []);
  for (const [index, address] of (addresses ?? []).entries()) {
    const [value, at] = [parseIPv4(address ?? ''), [...path, 'addresses', index]];
    if (value === undefined) continue;
    const own = machines.find((machine) => machine.address === address);
    if (own) yield invalid(at, `${address} is ${own.title} of this cluster`, `write the control planes of ${title}`);
    else if (networks.length === nodeNetworks?.length && !networks.some((network) => cidrContains(network, value)))
      yield invalid(
        at,
        `${address} is outside the nodeNetworks of ${title}`,
        "add its network, or write the node's own address: a mesh does not work through NAT",
      );
  }
}

interface Network {
  readonly title: string;
  readonly cidr: Cidr;
  /** Nodes of several clusters may share a network. */
  readonly hasNodes: boolean;
  /** Absent for this cluster's networks, which other checks cover. */
  readonly path?: SpecPath;
}

function network(title: string, text: Draft<string>, hasNodes: boolean, path?: SpecPath): readonly Network[] {
  const cidr = parseCidr(splitFamilies(text ?? '').v4 ?? '');
  return cidr === undefined ? [] : [{ title: `${title} (${text})`, cidr, hasNodes, path }];
}

function* checkOverlaps({ spec, machines }: SpecView, peers: readonly Peer[]): Iterable<SpecFinding> {
  const { podSubnet = DEFAULTS.podSubnet, serviceSubnet = DEFAULTS.serviceSubnet } = spec.networking ?? {};
  const networks = [
    ...network("this cluster's pod subnet", podSubnet, false),
    ...network("this cluster's service subnet", serviceSubnet, false),
    ...machines.flatMap(({ title, address }) => network(title, `${address}/32`, true)),
    ...peers.flatMap(({ title, path, podSubnet: pods, nodeNetworks }) => [
      ...network(`the pod subnet of ${title}`, pods, false, [...path, 'podSubnet']),
      ...(nodeNetworks ?? []).flatMap((text, index) =>
        network(`a node network of ${title}`, text, true, [...path, 'nodeNetworks', index]),
      ),
    ]),
  ];
  for (const [index, { title, cidr, hasNodes, path }] of networks.entries()) {
    if (path === undefined) continue;
    if (hasHostBits(cidr)) yield invalid(path, `${title} has host bits set`, `write: ${formatCidr(cidr)}`);
    const other = networks.slice(0, index).find((one) => !(hasNodes && one.hasNodes) && cidrsOverlap(one.cidr, cidr));
    const fix = hasNodes
      ? 'list only the networks that its nodes are in'
      : 'build one of the clusters with another podSubnet';
    if (other) yield invalid(path, `${title} overlaps ${other.title}`, fix);
  }
}
