// Every file that clusters need, by name and version. recipes/recipes.ts says where each comes from.

import type { PinnedVersions } from '../spec/versions/pinned-versions.ts';
import type { ManifestName } from './addons/index.ts';
import { ADDON_IMAGES, ADDON_MANIFESTS, ADDON_RECORDS, type AddonName } from './addons/index.ts';
import type { AddonRecord, ArtifactRequirements } from './addons/record.ts';
import {
  type ComponentVersions,
  componentVersions,
  requireSupported,
  supportedKubernetesVersions,
} from './components.ts';
import { archOf, forArchitectures, forThisHost, isLinuxHost, platformOf } from './platform.ts';
import type { Artifact, BinaryArtifact, FipsModule, ImageArtifact, ManifestArtifact } from './types.ts';

export type { ArtifactRequirements } from './addons/record.ts';
export { type ComponentVersions, componentVersions, supportedKubernetesVersions } from './components.ts';

/** The end-to-end test image (test/images/agnhost/VERSION in k8s.io/kubernetes v1.37.3). */
export const AGNHOST_VERSION = '2.66.1';
/** The S3 server of the tests. */
export const VERSITYGW_VERSION = 'v1.8.0';
/** It runs only on the operator's host, so it does not follow the cluster's version. */
export const HELM_VERSION = 'v4.3.3';
/** The binaries that run on the operator's host, also on macOS. */
export const OPERATOR_TOOLS: readonly string[] = ['kubectl', 'etcdutl', 'helm'];
/** CMVP certificate 5247. Every Go 1.26 ships this module; the module with the newer certificate needs Go 1.26.12. */
const FIPS_MODULE: FipsModule = 'v1.0.0';

/** With kubeadm's names (cmd/kubeadm/app/images): etcd's tag has no v and ends in -0. */
const KUBEADM_IMAGES = {
  'kube-apiserver': (v) => `registry.k8s.io/kube-apiserver:${v.kubernetes}`,
  'kube-controller-manager': (v) => `registry.k8s.io/kube-controller-manager:${v.kubernetes}`,
  'kube-scheduler': (v) => `registry.k8s.io/kube-scheduler:${v.kubernetes}`,
  'kube-proxy': (v) => `registry.k8s.io/kube-proxy:${v.kubernetes}`,
  etcd: (v) => `registry.k8s.io/etcd:${v.etcd.slice(1)}-0`,
  coredns: (v) => `registry.k8s.io/coredns/coredns:${v.coredns}`,
  pause: (v) => `registry.k8s.io/pause:${v.pause}`,
} as const satisfies Record<string, (versions: ComponentVersions) => string>;

const OTHER_IMAGES = {
  ...ADDON_IMAGES,
  agnhost: { reference: `registry.k8s.io/e2e-test-images/agnhost:${AGNHOST_VERSION}` },
} as const;

export type ImageName = keyof typeof KUBEADM_IMAGES | keyof typeof OTHER_IMAGES;

const IMAGE_NAMES = Object.keys({ ...KUBEADM_IMAGES, ...OTHER_IMAGES }) as readonly ImageName[];

const isOfKubeadm = (name: ImageName): name is keyof typeof KUBEADM_IMAGES => name in KUBEADM_IMAGES;

function referenceOf(name: ImageName, versions: ComponentVersions): string {
  return isOfKubeadm(name) ? KUBEADM_IMAGES[name](versions) : OTHER_IMAGES[name].reference;
}

/** When a cluster has an add-on, and the files that it then needs. */
export interface AddonFiles {
  readonly isWanted: (needs: ArtifactRequirements) => boolean;
  readonly images: readonly ImageName[];
  readonly manifests?: readonly ManifestName[];
}

const KUBE_PROXY: AddonFiles = {
  isWanted: ({ networking }) => !networking?.cilium?.kubeProxyReplacement,
  images: ['kube-proxy'],
};

function filesOf({ isWanted, images, manifests }: AddonRecord): AddonFiles {
  const named = manifests && { manifests: Object.keys(manifests) as ManifestName[] };
  return { isWanted, images: Object.keys(images) as ImageName[], ...named };
}

/** The catalogue of add-ons (node/addons/catalogue.ts) builds on this table. */
export const ADDON_FILES = Object.fromEntries([
  ['kube-proxy', KUBE_PROXY],
  ...Object.entries(ADDON_RECORDS).map(([name, record]) => [name, filesOf(record)]),
]) as Readonly<Record<AddonName | 'kube-proxy', AddonFiles>>;

const OPTIONAL: readonly AddonFiles[] = Object.values(ADDON_FILES);

/** For manifests: registry.k8s.io/pause:3.10.2. Throws SPEC_UNSUPPORTED. */
export function imageReference(name: ImageName, kubernetesVersion: string): string {
  return referenceOf(name, componentVersions(kubernetesVersion));
}

/** The image of a cluster's own members, which follows spec.versions. Throws SPEC_UNSUPPORTED. */
export function etcdImage({ kubernetesVersion, versions }: ArtifactRequirements): string {
  return KUBEADM_IMAGES.etcd(componentVersions(kubernetesVersion, versions));
}

/** Throws SPEC_UNSUPPORTED. */
export function manifestArtifact(name: ManifestName, kubernetesVersion: string): ManifestArtifact {
  requireSupported(kubernetesVersion);
  return { kind: 'manifest', name, version: ADDON_MANIFESTS[name].project.version };
}

/** Everything that a cluster needs, binaries first. Throws SPEC_UNSUPPORTED. */
export function requiredArtifacts(needs: ArtifactRequirements): readonly Artifact[] {
  const { kubernetesVersion, fips } = needs;
  const versions = componentVersions(kubernetesVersion, needs.versions);
  const isMonitored = ADDON_FILES.monitoring.isWanted(needs);
  const unused = ['agnhost', ...OPTIONAL.flatMap(({ isWanted, images }) => (isWanted(needs) ? [] : images))];
  const names = IMAGE_NAMES.filter((name) => !unused.includes(name));
  const manifests = OPTIONAL.flatMap(({ isWanted, manifests = [] }) => (isWanted(needs) ? manifests : []));
  const cni = ['bridge', 'ptp', 'loopback', 'host-local', 'portmap', 'bandwidth'];
  const artifacts = [
    ...binaries(['kubelet', 'kubectl', 'kubeadm'], versions.kubernetes),
    ...binaries(['etcd', 'etcdctl', 'etcdutl'], versions.etcd),
    ...binaries(['containerd', 'ctr', 'containerd-shim-runc-v2'], versions.containerd),
    ...binaries(['runc'], versions.runc, '/usr/local/sbin'),
    ...binaries(cni, versions.cniPlugins, '/opt/cni/bin'),
    ...extraCniPlugins(kubernetesVersion),
    ...(isMonitored ? [nodeExporter(kubernetesVersion)] : []),
    ...names.map((name) => imageOf(name, versions)),
    ...manifests.map((name) => manifestArtifact(name, kubernetesVersion)),
  ];
  return withFips(artifacts, fips);
}

/** The artifacts' FIPS variants (built with Go's validated module) if FIPS is on; otherwise unchanged. */
export function withFips<A extends Artifact>(artifacts: readonly A[], isWanted = false): readonly A[] {
  if (!isWanted) return artifacts;
  return artifacts.map((artifact) => (artifact.kind === 'manifest' ? artifact : { ...artifact, fips: FIPS_MODULE }));
}

/** Registries of the images that quorate installs: registry.k8s.io and others. Throws SPEC_UNSUPPORTED. */
export function upstreamRegistries({
  kubernetesVersion,
  services,
  storage,
  gateway,
}: ArtifactRequirements): readonly string[] {
  const artifacts = requiredArtifacts({ kubernetesVersion, monitoring: { enabled: true }, services, storage, gateway });
  return [...new Set(artifacts.flatMap((a) => (a.kind === 'image' ? [a.reference.replace(/\/.*$/, '')] : [])))];
}

/** Runs on every machine of a cluster with monitoring. Throws SPEC_UNSUPPORTED. */
export function nodeExporter(kubernetesVersion: string): BinaryArtifact {
  const { nodeExporter: version } = componentVersions(kubernetesVersion);
  return { kind: 'binary', name: 'node_exporter', version, installPath: '/usr/local/bin/node_exporter' };
}

const EXTRA_CNI_PLUGINS: readonly string[] = [
  ...['tuning', 'dhcp', 'dummy', 'firewall', 'host-device', 'ipvlan', 'macvlan'],
  ...['sbr', 'static', 'tap', 'vlan', 'vrf'],
];

/** The rest of upstream's set, for the user's own networks. Older bundles lack them. Throws SPEC_UNSUPPORTED. */
export function extraCniPlugins(kubernetesVersion: string): readonly BinaryArtifact[] {
  const plugins = binaries(EXTRA_CNI_PLUGINS, componentVersions(kubernetesVersion).cniPlugins, '/opt/cni/bin');
  return plugins.map((plugin) => ({ ...plugin, optionalFor: 'the CNI plugins for secondary networks' }));
}

/** For the charts of spec.addons. Machines do not get it. */
export function helmArtifact(fips = false): BinaryArtifact {
  return forThisHost(withFips(binaries(['helm'], HELM_VERSION), fips))[0] as BinaryArtifact;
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

/** The images and manifests of one add-on. Throws SPEC_UNSUPPORTED. */
export function addonArtifacts(kubernetesVersion: string, { images, manifests = [] }: AddonFiles): readonly Artifact[] {
  const versions = componentVersions(kubernetesVersion);
  return [
    ...images.map((name) => imageOf(name, versions)),
    ...manifests.map((name) => manifestArtifact(name, kubernetesVersion)),
  ];
}

/**
 * Everything that can be pulled for a Kubernetes version: for every add-on and for tests. Throws SPEC_UNSUPPORTED.
 */
export function allArtifacts(kubernetesVersion: string, pins?: PinnedVersions): readonly Artifact[] {
  const needs = { kubernetesVersion, versions: pins, monitoring: { enabled: true } };
  return [
    ...requiredArtifacts(needs),
    ...OPTIONAL.flatMap((files) => (files.isWanted(needs) ? [] : addonArtifacts(kubernetesVersion, files))),
    helmArtifact(),
    ...testArtifacts(),
  ];
}

/** Binaries that rehearse a restore. Machines have the API server only as an image. */
export function rehearsalPrograms(kubernetesVersion: string, pins?: PinnedVersions): readonly BinaryArtifact[] {
  const versions = componentVersions(kubernetesVersion, pins);
  return [
    ...binaries(['etcd', 'etcdctl', 'etcdutl'], versions.etcd),
    ...binaries(['kube-apiserver'], versions.kubernetes),
  ];
}

/** Adds kubectl for this host, and the binaries that check and rehearse backups. Only Linux can run a rehearsal. */
export function withRehearsalPrograms(artifacts: readonly Artifact[], kubernetesVersion: string): readonly Artifact[] {
  const isFips = artifacts.some(({ fips }) => fips !== undefined);
  const etcd = artifacts.find(({ name }) => name === 'etcdutl')?.version;
  const programs = withFips(rehearsalPrograms(kubernetesVersion, { etcd }), isFips);
  const kubectl = artifacts.filter(({ name }) => name === 'kubectl').slice(0, 1);
  const ofMachines = artifacts.filter(({ kind }) => kind === 'image').map(archOf);
  const added = [
    ...forThisHost([...kubectl, ...programs].filter(({ name }) => isLinuxHost() || OPERATOR_TOOLS.includes(name))),
    ...(isLinuxHost() ? [] : forArchitectures(programs, [...new Set(ofMachines)])),
  ];
  const idOf = (artifact: Artifact) => `${artifact.kind} ${artifact.name} ${platformOf(artifact)}`;
  const known = new Set(artifacts.map(idOf));
  return [...artifacts, ...added.filter((artifact) => !known.has(idOf(artifact)))];
}

function binaries(names: readonly string[], version: string, directory = '/usr/local/bin'): readonly BinaryArtifact[] {
  return names.map((name) => ({ kind: 'binary', name, version, installPath: `${directory}/${name}` }));
}

function imageOf(name: ImageName, versions: ComponentVersions): ImageArtifact {
  const reference = referenceOf(name, versions);
  return { kind: 'image', name, version: reference.slice(reference.lastIndexOf(':') + 1), reference };
}
