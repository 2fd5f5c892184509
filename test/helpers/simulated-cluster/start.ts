// The state of a healthy cluster, as quorate or kubeadm would have built it.
import { createHash } from 'node:crypto';
import { requiredArtifacts } from '../../../src/artifacts/catalog.ts';
import { POD_DIGEST_ANNOTATION } from '../../../src/node/control-plane/static-pod.ts';
import { BINARIES_STAMP } from '../../../src/node/facts/facts.ts';
import { MANIFESTS_DIR } from '../../../src/node/paths.ts';
import { caHash } from '../../../src/pki/inspect.ts';
import { nodeKubeletConf } from '../../../src/pki/issue.ts';
import { certificatePath, KUBELET_CONF_PATH } from '../../../src/pki/names.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { apiObjects } from '../api/api-objects.ts';
import { healthyFleet } from '../observed.ts';
import { SimulatedCluster } from './cluster.ts';
import { ETCD_WAL, type Host } from './host.ts';

/** The content of a simulated binary is its version. */
export const sha256Of = (version: string): string => createHash('sha256').update(version).digest('hex');

export async function builtCluster(spec: ClusterSpec, tick: () => void): Promise<SimulatedCluster> {
  const { observed, files, material } = await healthyFleet(spec, Date.now());
  const empty = { boots: 0, bootedMs: 0, isOff: false, pids: 0, units: {}, processes: {}, mtimes: {}, images: [] };
  const cluster = new SimulatedCluster(
    {
      spec,
      hardware: Object.fromEntries(Object.values(observed.machines).map(({ name, facts }) => [name, facts])),
      hosts: Object.fromEntries(spec.machines.map(({ name }) => [name, { files: new Map(), state: empty }])),
      etcd: { members: [], ids: 0, leader: 0, revision: 1_000, standIns: [] },
      objects: [],
    },
    tick,
  );
  for (const host of cluster.hosts) {
    const facts = cluster.hardware[host.spec.name];
    for (const { path, content, mode } of files[host.spec.name] ?? []) host.write(path, content, mode);
    if (host.spec.role === 'worker') host.write(KUBELET_CONF_PATH, nodeKubeletConf(material, spec, host.spec).content);
    installBinaries(spec, host);
    const units = Object.keys(facts?.units ?? {}).filter((unit) => host.files.has(`/etc/systemd/system/${unit}`));
    if (host.files.has('/etc/haproxy/haproxy.cfg')) units.push('haproxy', 'keepalived');
    for (const verb of ['enable', 'start']) host.systemctl(verb, ...units);
    if (facts?.hasEtcdData) {
      host.write(ETCD_WAL, '');
      cluster.etcd.add(host);
    }
  }
  const stored = observed.kube ? apiObjects(spec, observed.kube, material.cas.ca.certificate) : [];
  const namespaces = ['default', 'kube-system'].map((name) => ({
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name, uid: CLUSTER_ID },
  }));
  for (const object of [...namespaces, ...stored])
    if (object.kind !== 'Pod') cluster.objects.add(structuredClone(object));
  for (const node of cluster.objects.ofKind('Node')) node.spec.podCIDR = undefined;
  cluster.reconcile();
  return cluster;
}

/** Takes away what only quorate writes. Returns spec.adopted. */
export function asKubeadmCluster({ hosts, objects }: SimulatedCluster): object {
  for (const host of hosts) {
    host.remove('/etc/quorate', '/var/lib/quorate', '/usr/local/lib/quorate', BINARIES_STAMP);
    for (const path of host.find(MANIFESTS_DIR))
      host.write(path, host.read(path)?.replace(POD_DIGEST_ANNOTATION, 'owner') ?? '');
    for (const unit of Object.keys(host.state.units))
      if (unit.startsWith('quorate')) Reflect.deleteProperty(host.state.units, unit);
  }
  objects.delete(...objects.ofKind('ConfigMap').filter(({ metadata }) => metadata.name.startsWith('quorate')));
  for (const { metadata } of objects.all) Reflect.deleteProperty(metadata.labels ?? {}, 'app.kubernetes.io/managed-by');
  return { id: CLUSTER_ID, ca: caHash(hosts[0]?.read(certificatePath('ca')) ?? ''), level: 'manage' };
}

const CLUSTER_ID = '0b5e3c1a-7d2f-4e8b-9a61-3f4c5d6e7f80';

function installBinaries(spec: ClusterSpec, host: Host): void {
  const binaries = requiredArtifacts(spec).filter((artifact) => artifact.kind === 'binary');
  for (const { installPath, version } of binaries) host.write(installPath, version, 0o755);
  const stamp = binaries.map(({ installPath, version }) => [installPath, { version, sha256: sha256Of(version) }]);
  host.write(BINARIES_STAMP, JSON.stringify(Object.fromEntries(stamp)));
}
