// Observations made by hand: a cluster that does not exist yet, and one that is exactly as specified.

import { createHash } from 'node:crypto';
import { componentVersions, requiredArtifacts } from '../../src/artifacts/catalog.ts';
import { writtenCopyPath } from '../../src/change/files/written.ts';
import type { ObservedEtcd } from '../../src/cluster/etcd/types.ts';
import { addonDigest, addonKey } from '../../src/cluster/kube/addons.ts';
import type { Observed, ObservedMachine } from '../../src/cluster/observed.ts';
import { silentContext } from '../../src/core/context.ts';
import { QuorateError } from '../../src/core/errors.ts';
import type { FileContent } from '../../src/core/files/file.ts';
import { unread } from '../../src/core/reading.ts';
import { HOST_PACKAGES } from '../../src/machines/packages/packages.ts';
import { addonObjects } from '../../src/node/addons/index.ts';
import { kubeadmClusterConfiguration } from '../../src/node/addons/kubeadm-config.ts';
import { alertmanagerSecret, configDigest } from '../../src/node/addons/monitoring/alertmanager.ts';
import { exporter } from '../../src/node/addons/monitoring/node-exporter.ts';
import { allUnitsOf, CATALOGUE, OBSERVED_UNITS } from '../../src/node/catalogue.ts';
import { recordAfterChange } from '../../src/node/cluster-record.ts';
import { staticPodDigests, staticPods } from '../../src/node/control-plane/static-pods.ts';
import type { MachineFacts } from '../../src/node/facts/facts.ts';
import { EMPTY_LAYOUT } from '../../src/node/facts/layout.ts';
import { rootFile, textFile } from '../../src/node/file.ts';
import { recipientsFile } from '../../src/node/jobs/backup.ts';
import { nodeLabels, nodeTaints } from '../../src/node/kubelet/node-labels.ts';
import { haproxy } from '../../src/node/load-balancers/haproxy.ts';
import { toYaml } from '../../src/node/object.ts';
import { BACKUP_KEYS_PATH, BACKUP_OWNER_PATH, FORMED_PATH } from '../../src/node/paths.ts';
import { isSelfSigned } from '../../src/pki/chain.ts';
import { expectedCertificates, kubeletClientCertificate } from '../../src/pki/expected.ts';
import { nodeKubeletConf } from '../../src/pki/issue.ts';
import { certificatePath, KUBELET_CLIENT_LINK, KUBELET_CONF_PATH } from '../../src/pki/names.ts';
import { generateSharedMaterial, heldPathsOf, type SharedMaterial, sharedFiles } from '../../src/pki/shared.ts';
import {
  type ClusterSpec,
  controlPlanes,
  etcdMachines,
  isNode,
  loadBalancers,
  type MachineSpec,
} from '../../src/spec/types.ts';
import { rootDisk } from './machines/disks.ts';
import { issueOnce, materialOf } from './pki/shared-pki.ts';
import { filesFrom, nodeInput } from './system/files.ts';

/** An observation in which every part was read. */
export type Seen = Omit<Observed, 'etcd'> & { readonly etcd?: ObservedEtcd };

/** What an API that does not answer looks like. */
export const API_DOWN = unread(new QuorateError('API_UNREACHABLE', 'no API server is ready'));

/** Of an identity that was thrown away. */
const RECIPIENT = 'age18jnmmwq42aej9nx7trdxsuvqkvu266w8h9fa7zd05k2694e3vy6qva9alc';

const NOW = Date.parse('2026-11-20T12:00:00Z');

export function absentCluster(spec: ClusterSpec): Seen {
  return {
    takenAtMs: NOW,
    machines: Object.fromEntries(spec.machines.map(({ name }) => [name, { name, state: 'absent' as const }])),
    leaving: [],
    hostPrepared: false,
    missingArtifacts: ['kubelet', 'etcd'],
    apiServers: [],
    vipHolders: [],
  };
}

const healthyClusters = new Map<string, Promise<HealthyFleet>>();

/**
 * Everything as the specification says, healthy, with real certificates. Equal specifications have the same result,
 * which must not be changed. Clusters of one name have the same CAs.
 */
export async function healthyCluster(spec: ClusterSpec): Promise<Seen> {
  const key = JSON.stringify(spec);
  const fleet = healthyClusters.get(key) ?? materialOf(spec, NOW).then((material) => fleetOf(spec, NOW, material));
  healthyClusters.set(key, fleet);
  return (await fleet).observed;
}

/** The machines before their first `up` has ended. */
export function withoutFormedMark({ machines }: Seen): Seen['machines'] {
  const entries = Object.values(machines).map(({ facts, ...seen }) => {
    const { [FORMED_PATH]: _mark, ...files } = facts?.files ?? {};
    return [seen.name, { ...seen, facts: facts && { ...facts, files } }];
  });
  return Object.fromEntries(entries);
}

/** A healthy cluster and what lies on its machines. */
export interface HealthyFleet {
  readonly observed: Seen;
  /** Managed files by machine, secrets included. */
  readonly files: Readonly<Record<string, readonly FileContent[]>>;
  readonly material: SharedMaterial;
}

/**
 * The same with the files, as it is at `now` (milliseconds since the Unix epoch): certificates and leases count from
 * then. Its CAs are new.
 */
export async function healthyFleet(
  spec: ClusterSpec,
  now: number,
  cas: Partial<SharedMaterial['cas']> = {},
): Promise<HealthyFleet> {
  return fleetOf(spec, now, await generateSharedMaterial(silentContext(), now, {}, cas));
}

async function fleetOf(spec: ClusterSpec, now: number, material: SharedMaterial): Promise<HealthyFleet> {
  const machines: Record<string, ObservedMachine> = {};
  const files: Record<string, readonly FileContent[]> = {};
  for (const machine of spec.machines) {
    const own = await filesOf(spec, machine, material, now);
    files[machine.name] = own;
    machines[machine.name] = {
      name: machine.name,
      state: 'running',
      facts: factsOf(spec, machine, material, own, now),
    };
  }
  return { observed: observedOf(spec, machines, material, now), files, material };
}

function observedOf(
  spec: ClusterSpec,
  machines: Record<string, ObservedMachine>,
  material: SharedMaterial,
  now: number,
): Seen {
  const members = etcdMachines(spec);
  const version = componentVersions(spec.kubernetesVersion).etcd.slice(1);
  return {
    takenAtMs: now,
    machines,
    leaving: [],
    hostPrepared: true,
    missingArtifacts: [],
    endpoint: { ready: true },
    stored: { copies: [spec] },
    apiServers: controlPlanes(spec).map(({ name }) => ({ machine: name, ready: true })),
    vipHolders: loadBalancers(spec)
      .slice(0, 1)
      .map(({ name }) => name),
    etcd: {
      alarms: [],
      members: members.map(({ name, address }, index) => ({
        id: `a${index}`,
        name,
        peerURLs: [`https://${address}:2380`],
        clientURLs: [`https://${address}:2379`],
        isLearner: false,
        status: {
          version,
          dbSizeBytes: 4_194_304,
          dbInUseBytes: 2_097_152,
          leaderId: 'a0',
          raftTerm: 2,
          raftIndex: 1234,
          errors: [],
        },
      })),
    },
    kube: {
      version: spec.kubernetesVersion,
      nodes: spec.machines.filter(isNode).map((machine) => ({
        name: machine.name,
        ready: true,
        schedulable: true,
        roles: [machine.role],
        version: spec.kubernetesVersion,
        address: machine.address,
        labels: nodeLabels(machine),
        taints: nodeTaints(machine),
      })),
      leases: {
        'kube-controller-manager': { holder: 'cp1', renewedMs: now - 900, transitions: 0 },
        'kube-scheduler': { holder: 'cp2', renewedMs: now - 1_100, transitions: 1 },
      },
      addons: {
        ...Object.fromEntries(
          addonObjects(spec, { caCertificate: material.cas.ca.certificate }).map((object) => [
            addonKey(object),
            addonDigest(object),
          ]),
        ),
        ...(spec.monitoring.enabled ? { [addonKey(alertmanagerSecret(''))]: configDigest(spec) } : {}),
      },
      workloads: [
        { kind: 'Deployment', namespace: 'kube-system', name: 'coredns', desired: 2, ready: 2 },
        ...(spec.monitoring.enabled
          ? [{ kind: 'Deployment' as const, namespace: 'quorate-monitoring', name: 'prometheus', desired: 2, ready: 2 }]
          : []),
      ],
      dnsNodes: ['w1', 'w2'],
      staticPods: Object.fromEntries(
        controlPlanes(spec).flatMap((machine) => podsOf(spec, machine, machines[machine.name]?.facts)),
      ),
      record: recordAfterChange(spec, undefined),
      clusterConfiguration: toYaml(kubeadmClusterConfiguration(spec)),
    },
  };
}

type ShownPod = NonNullable<Seen['kube']>['staticPods'][string];

function podsOf(spec: ClusterSpec, machine: MachineSpec, facts = bareFacts(spec, machine)): [string, ShownPod][] {
  const digests = staticPodDigests(nodeInput(spec, machine, facts));
  return Object.entries(digests).map(([pod, digest]) => [
    `${pod}-${machine.name}`,
    { ready: true, digest, restarts: 0 },
  ]);
}

function bareFacts(spec: ClusterSpec, machine: MachineSpec): MachineFacts {
  const images = requiredArtifacts(spec).flatMap((artifact) => (artifact.kind === 'image' ? [artifact.reference] : []));
  return {
    hostname: machine.name,
    os: { id: 'debian', versionId: '12', name: 'Debian GNU/Linux 12 (bookworm)' },
    kernel: '6.18.0',
    arch: 'amd64',
    machineId: machine.name,
    bootId: 'b',
    cpus: 2,
    memoryBytes: 24 * 1024 ** 3,
    disks: [rootDisk(80 * 1024 ** 3)],
    cgroup: 'v1',
    hasCapSysResource: false,
    nofileHard: 20_000,
    interface: 'host0',
    addresses: [machine.address],
    addresses6: [],
    advertisedInterfaces: [],
    clockSkewMs: 1,
    files: {},
    units: {},
    certificates: {},
    embeddedCas: {},
    images,
    pinnedImages: images,
    binaries: Object.fromEntries(
      requiredArtifacts(spec).flatMap((artifact) =>
        artifact.kind === 'binary' ? [[artifact.installPath, { version: artifact.version, sha256: '00' }]] : [],
      ),
    ),
    backends: {},
    packages: machine.driver === 'ssh' ? [] : HOST_PACKAGES,
    layout: EMPTY_LAYOUT,
    hasEtcdData: false,
    running: [],
  };
}

async function secretsOf(
  spec: ClusterSpec,
  machine: MachineSpec,
  material: SharedMaterial,
  now: number,
): Promise<FileContent[]> {
  const ca = { path: certificatePath('ca'), content: material.cas.ca.certificate, mode: 0o644 };
  if (machine.role === 'loadbalancer') return [ca];
  if (machine.role === 'worker')
    return [
      ca,
      { path: KUBELET_CONF_PATH, content: 'kubelet.conf', mode: 0o600 },
      ...(await issueOnce(material, spec, [kubeletClientCertificate(machine)], now)),
    ];
  const shared = heldPathsOf(spec, machine);
  return [
    ...sharedFiles(material).filter(({ path }) => shared.includes(path)),
    ...(await issueOnce(material, spec, expectedCertificates(spec, machine), now)),
    ...(machine.role === 'control-plane' ? [nodeKubeletConf(material, spec, machine)] : []),
  ];
}

async function filesOf(
  spec: ClusterSpec,
  machine: MachineSpec,
  material: SharedMaterial,
  now: number,
): Promise<FileContent[]> {
  const bare = bareFacts(spec, machine);
  const isMember = etcdMachines(spec).some(({ name }) => name === machine.name);
  const secrets = await secretsOf(spec, machine, material, now);
  // Manifests are rendered on a machine that has its authorities and keys already.
  const keyed = {
    ...bare,
    files: Object.fromEntries(secrets.map((file) => [file.path, stateOf(file, now)])),
    certificates: certificatesOf(secrets, material.cas.ca.certificate),
  };
  const others = CATALOGUE.filter((component) => component !== staticPods);
  const managed = [
    ...filesFrom(others, nodeInput(spec, machine, { ...bare, certificates: keyed.certificates })),
    ...filesFrom([staticPods], nodeInput(spec, machine, keyed)),
  ];
  return [
    ...secrets,
    ...managed,
    ...managed.map((file) => ({ ...file, path: writtenCopyPath(file.path), mode: 0o600 })),
    ...(machine.role === 'control-plane' && spec.etcd.snapshots.recipients.length === 0
      ? [recipientsFile([RECIPIENT]), rootFile(BACKUP_KEYS_PATH, '')]
      : []),
    ...(machine.role === 'control-plane' ? [textFile(BACKUP_OWNER_PATH, '{}\n')] : []),
    ...(isMember ? [textFile(FORMED_PATH, 'Written by quorate once the cluster was whole.\n')] : []),
  ];
}

function factsOf(
  spec: ClusterSpec,
  machine: MachineSpec,
  material: SharedMaterial,
  files: readonly FileContent[],
  now: number,
): MachineFacts {
  const bare = bareFacts(spec, machine);
  const isMember = etcdMachines(spec).some(({ name }) => name === machine.name);
  const asksApiServers = haproxy.runsOn.has(spec, machine);
  return {
    ...bare,
    cluster: spec.name,
    tables: ['inet quorate', 'ip quorate_masquerade', 'ip kube-proxy', 'inet quorate_retry'],
    files: Object.fromEntries(files.map((file) => [file.path, stateOf(file, now)])),
    units: Object.fromEntries(
      OBSERVED_UNITS.filter(
        (unit) =>
          unit !== 'systemd-resolved.service' && (spec.monitoring.enabled || !allUnitsOf(exporter).includes(unit)),
      ).map((unit) => [unit, { active: true, enabled: true, activeSinceMs: now - 60_000, state: 'active' }]),
    ),
    certificates: certificatesOf(files, material.cas.ca.certificate),
    backends: asksApiServers ? Object.fromEntries(controlPlanes(spec).map(({ name }) => [name, 'UP'])) : {},
    ...(spec.loadBalancer.nodeLocal && isNode(machine) ? { endpoint: nodeBalancerFacts(spec) } : {}),
    hasEtcdData: isMember,
    running: [...(isMember ? ['etcd'] : []), ...(machine.role === 'control-plane' ? ['kube-apiserver'] : [])],
    ...(machine.role === 'control-plane'
      ? { startedMs: { 'kube-controller-manager': now - 60_000, 'kube-scheduler': now - 60_000 } }
      : {}),
  };
}

function nodeBalancerFacts(spec: ClusterSpec): MachineFacts['endpoint'] {
  const nodeBackends = Object.fromEntries(controlPlanes(spec).map(({ name }) => [name, 'UP']));
  const nodeServers = Object.fromEntries(controlPlanes(spec).map(({ name, address }) => [name, address]));
  return { servers: {}, served: [], pending: {}, nodeBackends, nodeServers };
}

function stateOf({ content, mode }: FileContent, now: number) {
  return { sha256: createHash('sha256').update(content).digest('hex'), mode, mtimeMs: now - 120_000 };
}

function certificatesOf(files: readonly FileContent[], ca: string): Record<string, string> {
  const serving = '/var/lib/kubelet/pki/kubelet-server-current.pem';
  const entries = files.flatMap(({ path, content }): [string, string][] => {
    const text = String(content);
    if (path.endsWith('.crt')) return [[path, text]];
    if (path === KUBELET_CLIENT_LINK.target) return [[KUBELET_CLIENT_LINK.path, text]];
    const embedded = path.endsWith('.conf') ? /client-certificate-data: (\S+)/.exec(text)?.[1] : undefined;
    return embedded === undefined ? [] : [[path, Buffer.from(embedded, 'base64').toString()]];
  });
  const found = Object.fromEntries(entries);
  // Any certificate that the CA has signed.
  return { ...found, [serving]: isSelfSigned(ca) ? ca : (found[KUBELET_CLIENT_LINK.path] ?? ca) };
}

/** Ten minutes later, when no machine counts as starting. */
export function longAfterBoot(seen: Seen): Seen {
  const takenAtMs = seen.takenAtMs + 600_000;
  const leases = Object.entries(seen.kube?.leases ?? {}).map(([name, one]) => [name, { ...one, renewedMs: takenAtMs }]);
  return { ...seen, takenAtMs, kube: seen.kube && { ...seen.kube, leases: Object.fromEntries(leases) } };
}
