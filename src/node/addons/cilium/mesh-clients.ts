// How clients reach the mesh's etcd. KVStoreMesh copies each peer's state into the local one, where agents read it.
import { hostPort } from '../../../core/network/host-port.ts';
import { MESH_SERVICE_HOST, type MeshRole, meshHostName, meshSecretName } from '../../../pki/mesh.ts';
import { ETCD_CLIENT_PORT, MESH_NODE_PORT } from '../../../spec/network/ports.ts';
import type { CiliumSettings, MeshPeer } from '../../../spec/types.ts';
import { type KubeObject, toYaml } from '../../object.ts';

const DIRECTORY = '/var/lib/cilium/clustermesh';
const SECRETS = { local: 'cilium-clustermesh', remote: 'cilium-kvstoremesh' } as const;
type Client = Extract<MeshRole, keyof typeof SECRETS>;

export const PEERS_MOUNT = { name: 'clustermesh', mountPath: DIRECTORY, readOnly: true } as const;

/** Keys of cilium-config. */
export function meshSettings({ mesh }: CiliumSettings): Record<string, string> {
  if (mesh === undefined) return {};
  return {
    'clustermesh-config': DIRECTORY,
    // By default, Services keep the backends of a dead cluster for ever.
    'clustermesh-cache-ttl': '30s',
    // An agent that starts while a peer is down holds its pods this long.
    'clustermesh-sync-timeout': '20s',
  };
}

/** Optional, so that an agent starts without the mesh. It notices new files by itself. */
export function peersVolume(client: Client): object {
  const sources = [SECRETS[client], meshSecretName(client)].map((name) => ({ secret: { name, optional: true } }));
  return { name: PEERS_MOUNT.name, projected: { defaultMode: 0o400, sources } };
}

/** One etcd client configuration for each peer. Clients load their CA again only when that text changes. */
export function peersSecret(client: Client, peers: readonly MeshPeer[], caDigest: string): KubeObject {
  const files = peers.map((peer) => {
    const config = toYaml({
      ...(client === 'local'
        ? { endpoints: [`https://${hostPort(MESH_SERVICE_HOST, ETCD_CLIENT_PORT)}`] }
        : remote(peer)),
      'trusted-ca-file': `${DIRECTORY}/ca.crt`,
      'cert-file': `${DIRECTORY}/tls.crt`,
      'key-file': `${DIRECTORY}/tls.key`,
    });
    return [peer.clusterName, Buffer.from(`# CA ${caDigest}\n${config}`).toString('base64')];
  });
  const metadata = { name: SECRETS[client], namespace: 'kube-system' };
  // Server-side apply would not remove a key of stringData.
  return { apiVersion: 'v1', kind: 'Secret', metadata, data: Object.fromEntries(files) };
}

/** One endpoint: each replica is an etcd cluster of its own, so a client must not balance over them. */
function remote({ clusterName, addresses }: MeshPeer): object {
  const hostname = meshHostName(clusterName);
  return {
    endpoints: [`https://${hostPort(hostname, MESH_NODE_PORT)}`],
    'cilium-host-aliases': [{ hostname, ips: addresses }],
  };
}
