// What the facts script would find on a simulated host.

import { createHash } from 'node:crypto';
import { memoizeByObject } from '../../../src/core/per-object.ts';
import { OBSERVED_UNITS } from '../../../src/node/catalogue.ts';
import { BINARIES_STAMP, type MachineFacts } from '../../../src/node/facts/facts.ts';
import { EMPTY_LAYOUT, type Layout, parseAdoptedMark } from '../../../src/node/facts/layout.ts';
import { parseRewindMark } from '../../../src/node/facts/rewind-mark.ts';
import * as paths from '../../../src/node/paths.ts';
import { certificatePath, KUBELET_CLIENT_LINK, KUBELET_CONF_PATH } from '../../../src/pki/names.ts';
import { flagsOf, kubeadmControlPlane, kubeadmWorker } from '../../support/hosts/layouts.ts';
import type { FakeFile } from '../fake-machines/fake-machine.ts';
import type { SimulatedCluster } from './cluster.ts';
import { ETCD_WAL, type Host, KUBELET_PATH } from './host.ts';

const sha256Of = memoizeByObject(({ content }: FakeFile) => createHash('sha256').update(content).digest('hex'));

/** The files that match, as what `pick` finds in them. */
function collect(host: Host, paths: RegExp, pick: (text: string) => string | undefined): Record<string, string> {
  const entries = [...host.files.keys()]
    .filter((path) => paths.test(path))
    .map((path) => [path, pick(host.read(path) ?? '')]);
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

const KUBECONFIGS = /^\/etc\/kubernetes\/[\w-]+\.conf$/;
const embedded = (key: string) => (text: string) => {
  const data = new RegExp(`${key}-data: (\\S+)`).exec(text)?.[1];
  return data && atob(data);
};

export function factsOf(cluster: SimulatedCluster, host: Host): MachineFacts {
  const { name, address } = host.spec;
  const { mtimes, processes, images } = host.state;
  const states = cluster.hosts.filter(({ spec }) => spec.role === 'control-plane');
  const backends = Object.fromEntries(states.map((one) => [one.spec.name, cluster.servesApi(one) ? 'UP' : 'DOWN']));
  const servers = collect(host, KUBECONFIGS, (text) => /server: (\S+)/.exec(text)?.[1]);
  const client = host.read(KUBELET_CLIENT_LINK.target);
  const mark = host.read(paths.ADOPTED_PATH);
  const pending = host.find(paths.ENDPOINT_PENDING_DIR).map((path) => [path.split('/').at(-1), host.read(path)]);
  const units = [...OBSERVED_UNITS, ...Object.keys(host.state.units)].map((unit) => {
    const { enabled, sinceMs = 0 } = host.unit(unit);
    return [unit, { enabled, active: sinceMs > 0, activeSinceMs: sinceMs, state: sinceMs > 0 ? 'active' : 'inactive' }];
  });
  return {
    ...(cluster.hardware[name] as MachineFacts),
    cgroup: 'v2',
    bootId: host.bootId,
    cluster: host.read(paths.CLUSTER_PATH) && cluster.name,
    adopted: mark === undefined ? undefined : parseAdoptedMark(mark),
    addresses: [address, ...cluster.virtualIpsOn(host)],
    files: Object.fromEntries(
      [...host.files].map(([path, file]) => [
        path,
        { sha256: sha256Of(file), mode: file.mode, mtimeMs: mtimes[path] ?? 0 },
      ]),
    ),
    units: Object.fromEntries(units),
    certificates: {
      ...collect(host, /^\/etc\/.*\.crt$|-current\.pem$/, (text) => text),
      ...collect(host, KUBECONFIGS, embedded('client-certificate')),
      ...(client && { [KUBELET_CLIENT_LINK.path]: client }),
    },
    embeddedCas: collect(host, KUBECONFIGS, embedded('certificate-authority')),
    images,
    pinnedImages: images.filter((image) => host.files.has(`/var/lib/containerd/pinned/${image}`)),
    binaries: JSON.parse(host.read(BINARIES_STAMP) ?? '{}'),
    backends: host.isActive('haproxy') ? backends : {},
    endpoint: {
      servers,
      served: cluster.servedBy(host),
      pending: Object.fromEntries(pending),
      ...(host.files.has(paths.NODE_BALANCER_CONFIG_PATH) && {
        nodeBackends: backends,
        nodeServers: Object.fromEntries(states.map(({ spec }) => [spec.name, spec.address])),
      }),
    },
    layout: layoutOf(host, servers[KUBELET_CONF_PATH]),
    hasEtcdData: host.files.has(ETCD_WAL),
    ...(host.files.has(paths.REWIND_MARK_PATH) && { rewind: parseRewindMark(host.read(paths.REWIND_MARK_PATH) ?? '') }),
    running: ['etcd', 'kube-apiserver'].filter((program) => program in processes),
    startedMs: Object.fromEntries(Object.entries(processes).map(([program, { startedMs }]) => [program, startedMs])),
  };
}

function layoutOf(host: Host, server: string | undefined): Layout {
  const programs = { kubeadm: { path: '/usr/local/bin/kubeadm' }, kubelet: { path: KUBELET_PATH } };
  if (server === undefined) return { ...EMPTY_LAYOUT, ...(host.files.has(KUBELET_PATH) && { programs }) };
  const version = /image: \S+:(\S+)/.exec(host.read(paths.API_SERVER_MANIFEST) ?? '')?.[1];
  const options = { ...host.spec, server, version };
  const layout = version === undefined ? kubeadmWorker(options) : kubeadmControlPlane(options);
  const { etcd } = layout.components;
  const peerCa = flagsOf({ 'peer-trusted-ca-file': certificatePath('etcd/ca') });
  const components = {
    ...layout.components,
    ...(etcd && { etcd: { ...etcd, flags: new Map([...etcd.flags, ...peerCa]) } }),
  };
  return { ...layout, components, programs, ...(!host.files.has(paths.ETCD_MANIFEST) && { member: undefined }) };
}
