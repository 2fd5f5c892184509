// Where each binary comes from: its official release, and the project to build it from. Add-ons are in addons/.

import { QuorateError } from '../../core/errors.ts';
import type { PinnedVersions } from '../../spec/versions/pinned-versions.ts';
import { ADOPTED_VERSIONS, whyUnsupported } from '../../spec/versions/releases.ts';
import { ADDON_LIST } from '../addons/index.ts';
import { promtool } from '../addons/monitoring.ts';
import { imageRecipe, projects } from '../build/index.ts';
import {
  AGNHOST_VERSION,
  allArtifacts,
  type ComponentVersions,
  componentVersions,
  HELM_VERSION,
  OPERATOR_TOOLS,
  rehearsalPrograms,
  supportedKubernetesVersions,
  VERSITYGW_VERSION,
} from '../catalog.ts';
import { archOf, goArch, isNative, osOf, platformOf } from '../platform.ts';
import { discoveredReleases } from '../releases/store.ts';
import { containerdSigning, KUBERNETES_SIGNING, RUNC_SIGNING } from '../signatures/signers.ts';
import type { Artifact, BinaryArtifact, ImageArtifact } from '../types.ts';
import { github, recipe } from './recipe-parts.ts';
import type { BinaryRecipe, ImageRecipe } from './recipe-types.ts';

const KUBERNETES_BINARIES = [
  'kubelet',
  'kubectl',
  'kubeadm',
  'kube-apiserver',
  'kube-controller-manager',
  'kube-scheduler',
  'kube-proxy',
];
const CNI_PACKAGES = {
  bridge: 'main/bridge',
  ptp: 'main/ptp',
  loopback: 'main/loopback',
  'host-local': 'ipam/host-local',
  portmap: 'meta/portmap',
  bandwidth: 'meta/bandwidth',
  tuning: 'meta/tuning',
  dhcp: 'ipam/dhcp',
  dummy: 'main/dummy',
  firewall: 'meta/firewall',
  'host-device': 'main/host-device',
  ipvlan: 'main/ipvlan',
  macvlan: 'main/macvlan',
  sbr: 'meta/sbr',
  static: 'ipam/static',
  tap: 'main/tap',
  vlan: 'main/vlan',
  vrf: 'meta/vrf',
};

/** All binaries for a Kubernetes version, those in images and for tests included. Throws SPEC_UNSUPPORTED. */
export function binaryRecipes(
  kubernetesVersion: string,
  arch: string = goArch(),
  os = 'linux',
  pins?: PinnedVersions,
): readonly BinaryRecipe[] {
  const versions = componentVersions(kubernetesVersion, pins);
  const recipes = [
    ...nodePrograms(versions, arch, os),
    ...dnsAndPause(versions, arch),
    ...ADDON_LIST.flatMap(({ binaries }) => binaries(kubernetesVersion, arch)),
    recipe('helm', projects.helm(HELM_VERSION), 'helm.sh/helm/v4/cmd/helm', {
      url: `https://get.helm.sh/helm-${HELM_VERSION}-${os}-${arch}.tar.gz`,
      checksum: '.sha256sum',
      entry: `${os}-${arch}/helm`,
    }),
    ...forTests(arch),
  ];
  return os === 'linux' ? recipes : recipes.filter(({ name }) => OPERATOR_TOOLS.includes(name));
}

function nodePrograms(versions: ComponentVersions, arch: string, os: string): readonly BinaryRecipe[] {
  const { kubernetes, etcd, containerd, runc, cniPlugins } = versions;
  const etcdBase = `etcd-${etcd}-${os}-${arch}`;
  return [
    // https://kubernetes.io/releases/download/
    ...KUBERNETES_BINARIES.map((name) =>
      recipe(name, projects.kubernetes(kubernetes), `k8s.io/kubernetes/cmd/${name}`, {
        url: `https://dl.k8s.io/release/${kubernetes}/bin/${os}/${arch}/${name}`,
        checksum: '.sha256',
        signing: KUBERNETES_SIGNING,
      }),
    ),
    ...Object.entries({ etcd: 'server', etcdctl: 'etcdctl', etcdutl: 'etcdutl' }).map(([name, module]) =>
      recipe(name, projects.etcd(etcd), `go.etcd.io/etcd/${module}/v3`, {
        // The tar of macOS also reads zip files.
        url: github('etcd-io/etcd', etcd, `${etcdBase}.${os === 'linux' ? 'tar.gz' : 'zip'}`),
        checksum: 'SHA256SUMS',
        entry: `${etcdBase}/${name}`,
      }),
    ),
    // The static archive does not depend on the machine's C library.
    ...['containerd', 'ctr', 'containerd-shim-runc-v2'].map((name) =>
      recipe(name, projects.containerd(containerd), `github.com/containerd/containerd/v2/cmd/${name}`, {
        url: github(
          'containerd/containerd',
          containerd,
          `containerd-static-${containerd.slice(1)}-linux-${arch}.tar.gz`,
        ),
        checksum: '.sha256sum',
        signing: containerdSigning(containerd),
        entry: `bin/${name}`,
      }),
    ),
    recipe('runc', projects.runc(runc), 'github.com/opencontainers/runc', {
      url: github('opencontainers/runc', runc, `runc.${arch}`),
      checksum: 'runc.sha256sum',
      signing: RUNC_SIGNING,
    }),
    ...Object.entries(CNI_PACKAGES).map(([name, path]) =>
      recipe(name, projects.cniPlugins(cniPlugins), `github.com/containernetworking/plugins/plugins/${path}`, {
        url: github('containernetworking/plugins', cniPlugins, `cni-plugins-linux-${arch}-${cniPlugins}.tgz`),
        checksum: '.sha256',
        entry: `./${name}`,
      }),
    ),
  ];
}

/** Like the programs of nodes, these follow the Kubernetes release. */
function dnsAndPause(versions: ComponentVersions, arch: string): readonly BinaryRecipe[] {
  const { kubernetes, coredns } = versions;
  return [
    recipe('coredns', projects.coredns(coredns, kubernetes), 'github.com/coredns/coredns', {
      url: github('coredns/coredns', coredns, `coredns_${coredns.slice(1)}_linux_${arch}.tgz`),
      checksum: '.sha256',
      entry: 'coredns',
    }),
    recipe('pause', projects.pause(versions.pause), 'build/pause/linux/pause.c'),
  ];
}

function forTests(arch: string): readonly BinaryRecipe[] {
  return [
    promtool(arch),
    recipe('agnhost', projects.agnhost(AGNHOST_VERSION), 'k8s.io/kubernetes/test/images/agnhost'),
    recipe('versitygw', projects.versitygw(VERSITYGW_VERSION), 'github.com/versity/versitygw/cmd/versitygw'),
  ];
}

/** Throws ARTIFACT_UNAVAILABLE for an artifact that is not in the catalog. */
export function recipeOfBinary(artifact: BinaryArtifact): BinaryRecipe {
  return recipeNamed(artifact, artifact.name);
}

/** How an image is packed, and the recipes of its binaries. Throws ARTIFACT_UNAVAILABLE. */
export function recipesOfImage(artifact: ImageArtifact): { image: ImageRecipe; binaries: readonly BinaryRecipe[] } {
  const image = imageRecipe(artifact.name, isNative(artifact));
  if (!image) throw unknownArtifactError(artifact);
  return { image, binaries: image.files.map(({ binary }) => recipeNamed(artifact, binary)) };
}

/** The binaries that an artifact is or contains. Throws ARTIFACT_UNAVAILABLE. */
export function binariesFor(artifact: Artifact): readonly BinaryRecipe[] {
  if (artifact.kind === 'manifest') return [];
  return artifact.kind === 'binary' ? [recipeOfBinary(artifact)] : recipesOfImage(artifact).binaries;
}

export function unknownArtifactError({ name, version }: Artifact): QuorateError {
  return new QuorateError('ARTIFACT_UNAVAILABLE', `${name} ${version} is not in the catalog`, {
    hint: 'run: quorate artifacts list',
  });
}

/**
 * Takes the recipe from the first Kubernetes release that includes the artifact. The default release comes first, so
 * that a new cluster needs the source code of only one release.
 */
function recipeNamed(artifact: Artifact, binary: string): BinaryRecipe {
  // Kubernetes' own programs and images have its version.
  const own = whyUnsupported(artifact.version, true) === undefined ? [artifact.version] : [];
  // Any newer patch release of these can be pinned. The tag of etcd's image is 3.7.4-0.
  const pin = artifact.version.replace(/^(\d.*)-0$/, 'v$1');
  const pins = { runc: pin, containerd: pin, etcd: pin };
  const release = [...own, ...supportedKubernetesVersions(), ...discoveredReleases(), ...ADOPTED_VERSIONS].find(
    (version) =>
      [...allArtifacts(version, pins), ...rehearsalPrograms(version)].some(
        ({ name, version: known }) => name === artifact.name && known === artifact.version,
      ),
  );
  const recipes = release === undefined ? [] : binaryRecipes(release, archOf(artifact), osOf(artifact), pins);
  const named = recipes.find(({ name }) => name === binary);
  if (!named) throw unknownArtifactError(artifact);
  const platform = platformOf(artifact);
  const found = isNative(artifact)
    ? named
    : { ...named, platform, project: projects.forPlatform(named.project, platform) };
  const { fips } = artifact;
  // Upstream publishes no FIPS builds.
  return fips === undefined
    ? found
    : { ...found, fips, project: projects.withFips(found.project, fips), release: undefined };
}
