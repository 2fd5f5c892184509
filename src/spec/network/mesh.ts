// What follows from networking.cilium.mesh.
import { type ClusterSpec, controlPlanes, type MachineSpec, type MeshSettings, machinesOf } from '../types.ts';

export const meshOf = ({ networking }: ClusterSpec): MeshSettings | undefined => networking.cilium?.mesh;

/** The networks of all peers' nodes, sorted. */
export function peerNetworks(spec: ClusterSpec): readonly string[] {
  return [...new Set(meshOf(spec)?.peers.flatMap(({ nodeNetworks }) => nodeNetworks))].sort();
}

/** The nodes that can run clustermesh-apiserver. Peers list their addresses. */
export function meshHosts(spec: ClusterSpec): readonly MachineSpec[] {
  const planes = controlPlanes(spec);
  return planes.length > 1 ? planes : [...planes, ...machinesOf(spec, 'worker').slice(0, 1)];
}
