// Every file that clusters need, by name and version. recipes.ts says where each comes from.
import { type ComponentVersions, componentVersions, supportedKubernetesVersions } from './components.ts';
import type { Artifact, BinaryArtifact, FipsModule, ImageArtifact } from './types.ts';

export { type ComponentVersions, componentVersions, supportedKubernetesVersions } from './components.ts';

/** The end-to-end test image (test/images/agnhost/VERSION in k8s.io/kubernetes v1.37.3). */
export const AGNHOST_VERSION = '2.66.1';
/** The S3 server of the tests. */
export const VERSITYGW_VERSION = 'v1.8.0';
/** CMVP certificate 5247. Every Go 1.26 ships this module; the module with the newer certificate needs Go 1.26.12. */
const FIPS_MODULE: FipsModule = 'v1.0.0';

/**
 * The reference of each image. The first seven have kubeadm's names (cmd/kubeadm/app/images): etcd's tag has no v and
 * ends in -0.
 */
const IMAGES = {
  'kube-apiserver': (v) => `registry.k8s.io/kube-apiserver:${v.kubernetes}`,
  'kube-controller-manager': (v) => `registry.k8s.io/kube-controller-manager:${v.kubernetes}`,
  'kube-scheduler': (v) => `registry.k8s.io/kube-scheduler:${v.kubernetes}`,
  'kube-proxy': (v) => `registry.k8s.io/kube-proxy:${v.kubernetes}`,
  etcd: (v) => `registry.k8s.io/etcd:${v.etcd.slice(1)}-0`,
  coredns: (v) => `registry.k8s.io/coredns/coredns:${v.coredns}`,
  pause: (v) => `registry.k8s.io/pause:${v.pause}`,
  flannel: (v) => `ghcr.io/flannel-io/flannel:${v.flannel}`,
  cilium: (v) => `quay.io/cilium/cilium:${v.cilium}`,
  'cilium-operator': (v) => `quay.io/cilium/operator-generic:${v.cilium}`,
  'metrics-server': (v) => `registry.k8s.io/metrics-server/metrics-server:${v.metricsServer}`,
  prometheus: (v) => `quay.io/prometheus/prometheus:${v.prometheus}`,
  alertmanager: (v) => `quay.io/prometheus/alertmanager:${v.alertmanager}`,
  agnhost: () => `registry.k8s.io/e2e-test-images/agnhost:${AGNHOST_VERSION}`,
} as const satisfies Record<string, (versions: ComponentVersions) => string>;

export type ImageName = keyof typeof IMAGES;

const MONITORING_IMAGES: readonly ImageName[] = ['prometheus', 'alertmanager'];
const NETWORK_IMAGES: Readonly<Record<string, readonly ImageName[]>> = {
  flannel: ['flannel'],
  cilium: ['cilium', 'cilium-operator'],
};

/** The part of a ClusterSpec that decides which artifacts a cluster needs. */
export interface ArtifactRequirements {
  readonly kubernetesVersion: string;
  readonly monitoring?: { readonly enabled: boolean };
  readonly fips?: boolean;
  /** The pod network. Default: flannel. */
  readonly networking?: {
    readonly cni: string;
    readonly former?: string;
    readonly cilium?: { readonly kubeProxyReplacement: boolean };
  };
}

/** For manifests: registry.k8s.io/etcd:3.6.16-0. Throws SPEC_UNSUPPORTED. */
export function imageReference(name: ImageName, kubernetesVersion: string): string {
  return IMAGES[name](componentVersions(kubernetesVersion));
}

/** Everything that the machines of a cluster need, binaries first. Throws SPEC_UNSUPPORTED. */
export function requiredArtifacts(needs: ArtifactRequirements): readonly Artifact[] {
  const { kubernetesVersion, monitoring, networking, fips } = needs;
  const versions = componentVersions(kubernetesVersion);
  const isMonitored = monitoring?.enabled === true;
  const { cni: network, former, cilium } = networking ?? { cni: 'flannel' };
  const unused: readonly string[] = [
    'agnhost',
    ...(isMonitored ? [] : MONITORING_IMAGES),
    ...Object.entries(NETWORK_IMAGES).flatMap(([name, images]) => (name === network || name === former ? [] : images)),
    ...(cilium?.kubeProxyReplacement ? ['kube-proxy'] : []),
  ];
  const names = (Object.keys(IMAGES) as ImageName[]).filter((name) => !unused.includes(name));
  const cni = ['bridge', 'ptp', 'loopback', 'host-local', 'portmap', 'bandwidth'];
  const artifacts = [
    ...binaries(['kubelet', 'kubectl', 'kubeadm'], versions.kubernetes),
    ...binaries(['etcd', 'etcdctl', 'etcdutl'], versions.etcd),
    ...binaries(['containerd', 'ctr', 'containerd-shim-runc-v2'], versions.containerd),
    ...binaries(['runc'], versions.runc, '/usr/local/sbin'),
    ...binaries(cni, versions.cniPlugins, '/opt/cni/bin'),
    ...(isMonitored ? [nodeExporter(kubernetesVersion)] : []),
    ...names.map((name) => imageOf(name, versions)),
  ];
  return withFips(artifacts, fips);
}

/** The artifacts' FIPS variants (built with Go's validated module) if FIPS is on; otherwise unchanged. */
export function withFips<A extends Artifact>(artifacts: readonly A[], isWanted = false): readonly A[] {
  return isWanted ? artifacts.map((artifact) => ({ ...artifact, fips: FIPS_MODULE })) : artifacts;
}

/** Registries of the images that quorate installs: registry.k8s.io and others. Throws SPEC_UNSUPPORTED. */
export function upstreamRegistries(kubernetesVersion: string): readonly string[] {
  const artifacts = requiredArtifacts({ kubernetesVersion, monitoring: { enabled: true } });
  return [...new Set(artifacts.flatMap((a) => (a.kind === 'image' ? [a.reference.replace(/\/.*$/, '')] : [])))];
}

/** Runs on every machine of a cluster with monitoring. Throws SPEC_UNSUPPORTED. */
export function nodeExporter(kubernetesVersion: string): BinaryArtifact {
  const { nodeExporter: version } = componentVersions(kubernetesVersion);
  return { kind: 'binary', name: 'node_exporter', version, installPath: '/usr/local/bin/node_exporter' };
}

/** For tests only: a workload, an S3 server, and Prometheus' checker of rules. */
export function testArtifacts(): readonly Artifact[] {
  const versions = componentVersions(supportedKubernetesVersions()[0] ?? '');
  return [
    imageOf('agnhost', versions),
    ...binaries(['versitygw'], VERSITYGW_VERSION),
    ...binaries(['promtool'], versions.prometheus),
  ];
}

/** The images of a pod network; none if its owner installs it. Throws SPEC_UNSUPPORTED. */
export function networkImages(kubernetesVersion: string, cni: string): readonly ImageArtifact[] {
  const versions = componentVersions(kubernetesVersion);
  return (NETWORK_IMAGES[cni] ?? []).map((name) => imageOf(name, versions));
}

/**
 * Everything that can be pulled for a Kubernetes version: for every pod network, monitoring and tests. Throws
 * SPEC_UNSUPPORTED.
 */
export function allArtifacts(kubernetesVersion: string): readonly Artifact[] {
  return [
    ...requiredArtifacts({ kubernetesVersion, monitoring: { enabled: true } }),
    ...networkImages(kubernetesVersion, 'cilium'),
    ...testArtifacts(),
  ];
}

/** Binaries that rehearse a restore on the operator's host. Machines have the API server only as an image. */
export function rehearsalPrograms(kubernetesVersion: string): readonly BinaryArtifact[] {
  const versions = componentVersions(kubernetesVersion);
  return [
    ...binaries(['etcd', 'etcdctl', 'etcdutl'], versions.etcd),
    ...binaries(['kube-apiserver'], versions.kubernetes),
  ];
}

/** Adds the binaries that decrypt and rehearse backups. */
export function withRehearsalPrograms(artifacts: readonly Artifact[], kubernetesVersion: string): readonly Artifact[] {
  const isNew = ({ name }: Artifact) => !artifacts.some((known) => known.kind === 'binary' && known.name === name);
  const isFips = artifacts.some(({ fips }) => fips !== undefined);
  return [...artifacts, ...withFips(rehearsalPrograms(kubernetesVersion), isFips).filter(isNew)];
}

function binaries(names: readonly string[], version: string, directory = '/usr/local/bin'): readonly BinaryArtifact[] {
  return names.map((name) => ({ kind: 'binary', name, version, installPath: `${directory}/${name}` }));
}

function imageOf(name: ImageName, versions: ComponentVersions): ImageArtifact {
  const reference = IMAGES[name](versions);
  return { kind: 'image', name, version: reference.slice(reference.lastIndexOf(':') + 1), reference };
}
