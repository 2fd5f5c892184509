import { describe, expect, it } from 'vitest';
import { outputFileName } from '../../../src/artifacts/build/compile.ts';
import { fileKey, relativePath } from '../../../src/artifacts/cache.ts';
import {
  AGNHOST_VERSION,
  allArtifacts,
  componentVersions,
  imageReference,
  rehearsalPrograms,
  requiredArtifacts,
  supportedKubernetesVersions,
  testArtifacts,
} from '../../../src/artifacts/catalog.ts';
import { manifestUrls } from '../../../src/artifacts/recipes/manifests.ts';
import { binariesFor, binaryRecipes, recipeOfBinary, recipesOfImage } from '../../../src/artifacts/recipes/recipes.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../../../src/spec/versions/releases.ts';

const everything = supportedKubernetesVersions().flatMap((version) => allArtifacts(version));

describe('catalog', () => {
  it('leaves flannel out where the owner brings a pod network', () => {
    const names = (cni: string) =>
      requiredArtifacts({ kubernetesVersion: 'v1.36.3', networking: { cni } }).map(({ name }) => name);
    expect(names('flannel').filter((name) => !names('none').includes(name))).toEqual(['flannel']);
  });

  it('has the images of the pod network that a cluster uses, and of all networks for pulls by name', () => {
    const images = (cni: string) =>
      requiredArtifacts({ kubernetesVersion: 'v1.36.3', networking: { cni } }).map(({ name }) => name);
    expect(images('cilium')).toEqual(expect.arrayContaining(['cilium', 'cilium-operator']));
    expect(images('cilium')).not.toContain('flannel');
    const all = allArtifacts('v1.36.3').map(({ name }) => name);
    expect(all).toEqual(expect.arrayContaining(['flannel', 'cilium', 'cilium-operator']));
    expect(new Set(all).size).toBe(all.length - 1);
  });

  it('lists the binaries and images of a cluster, with install paths and upstream names', () => {
    const lines = requiredArtifacts({ kubernetesVersion: 'v1.36.3' }).map((artifact) =>
      artifact.kind === 'binary'
        ? `${artifact.installPath} ${artifact.version}`
        : artifact.kind === 'image' && artifact.reference,
    );
    expect(lines).toMatchInlineSnapshot(`
      [
        "/usr/local/bin/kubelet v1.36.3",
        "/usr/local/bin/kubectl v1.36.3",
        "/usr/local/bin/kubeadm v1.36.3",
        "/usr/local/bin/etcd v3.6.16",
        "/usr/local/bin/etcdctl v3.6.16",
        "/usr/local/bin/etcdutl v3.6.16",
        "/usr/local/bin/containerd v2.4.2",
        "/usr/local/bin/ctr v2.4.2",
        "/usr/local/bin/containerd-shim-runc-v2 v2.4.2",
        "/usr/local/sbin/runc v1.5.2",
        "/opt/cni/bin/bridge v1.9.1",
        "/opt/cni/bin/ptp v1.9.1",
        "/opt/cni/bin/loopback v1.9.1",
        "/opt/cni/bin/host-local v1.9.1",
        "/opt/cni/bin/portmap v1.9.1",
        "/opt/cni/bin/bandwidth v1.9.1",
        "/opt/cni/bin/tuning v1.9.1",
        "/opt/cni/bin/dhcp v1.9.1",
        "/opt/cni/bin/dummy v1.9.1",
        "/opt/cni/bin/firewall v1.9.1",
        "/opt/cni/bin/host-device v1.9.1",
        "/opt/cni/bin/ipvlan v1.9.1",
        "/opt/cni/bin/macvlan v1.9.1",
        "/opt/cni/bin/sbr v1.9.1",
        "/opt/cni/bin/static v1.9.1",
        "/opt/cni/bin/tap v1.9.1",
        "/opt/cni/bin/vlan v1.9.1",
        "/opt/cni/bin/vrf v1.9.1",
        "registry.k8s.io/kube-apiserver:v1.36.3",
        "registry.k8s.io/kube-controller-manager:v1.36.3",
        "registry.k8s.io/kube-scheduler:v1.36.3",
        "registry.k8s.io/kube-proxy:v1.36.3",
        "registry.k8s.io/etcd:3.6.16-0",
        "registry.k8s.io/coredns/coredns:v1.14.2",
        "registry.k8s.io/pause:3.10.2",
        "ghcr.io/flannel-io/flannel:v0.28.4",
        "registry.k8s.io/metrics-server/metrics-server:v0.9.0",
      ]
    `);
  });

  it('has what monitoring needs for clusters that have it', () => {
    const without = requiredArtifacts({ kubernetesVersion: 'v1.36.3', monitoring: { enabled: false } });
    const names = requiredArtifacts({ kubernetesVersion: 'v1.36.3', monitoring: { enabled: true } }).flatMap(
      (artifact) =>
        without.some(({ kind, name }) => kind === artifact.kind && name === artifact.name) ? [] : [artifact.name],
    );
    expect(names).toEqual(['node_exporter', 'prometheus', 'alertmanager']);
  });

  it('offers the default version first and refuses what no cluster can run', () => {
    expect(supportedKubernetesVersions()[0]).toBe(DEFAULT_KUBERNETES_VERSION);
    for (const kubernetesVersion of ['v1.12.3', 'v1.36.4-rc.0', 'v1.36.3+k3s1']) {
      expect(() => requiredArtifacts({ kubernetesVersion })).toThrowError(
        expect.objectContaining({ code: 'SPEC_UNSUPPORTED', hint: expect.stringContaining('quorate upgrade') }),
      );
    }
  });

  it('knows how to make every artifact of every version', () => {
    for (const artifact of everything) {
      const packages = artifact.kind === 'image' ? (recipesOfImage(artifact).image.packages ?? []) : [];
      const sources = artifact.kind === 'manifest' ? manifestUrls(artifact) : [...binariesFor(artifact), ...packages];
      expect(sources.length, artifact.name).toBeGreaterThan(0);
    }
  });

  it("builds everything with Go's validated module where a cluster asks for it, and caches it apart", () => {
    const needs = { kubernetesVersion: DEFAULT_KUBERNETES_VERSION, monitoring: { enabled: true } };
    const [ordinary, validated] = [requiredArtifacts(needs), requiredArtifacts({ ...needs, fips: true })];
    expect(validated.map(({ name }) => name)).toEqual(ordinary.map(({ name }) => name));
    const built = { release: undefined, fips: 'v1.0.0', project: { fips: 'v1.0.0' } };
    for (const artifact of validated) {
      for (const recipe of binariesFor(artifact)) expect(recipe).toMatchObject(built);
    }
    const paths = [...ordinary, ...validated].map((artifact) => relativePath(fileKey(artifact)));
    expect(new Set(paths).size).toBe(2 * ordinary.length);
  });

  it('takes the binaries of an image from the release that the image belongs to', () => {
    const old = requiredArtifacts({ kubernetesVersion: 'v1.35.4' }).find(({ name }) => name === 'kube-apiserver');
    if (old?.kind !== 'image') throw new Error('no kube-apiserver image');
    expect(recipesOfImage(old).binaries.map(({ version }) => version)).toEqual(['v1.35.4']);
  });

  it('does not pull test images by default', () => {
    expect(requiredArtifacts({ kubernetesVersion: 'v1.36.3' }).map(({ name }) => name)).not.toContain('agnhost');
    expect(testArtifacts()).toEqual([
      {
        kind: 'image',
        name: 'agnhost',
        version: AGNHOST_VERSION,
        reference: imageReference('agnhost', 'v1.36.3'),
      },
      { kind: 'binary', name: 'versitygw', version: 'v1.8.0', installPath: '/usr/local/bin/versitygw' },
      { kind: 'binary', name: 'promtool', version: 'v3.15.0', installPath: '/usr/local/bin/promtool' },
    ]);
  });

  it('has the programs of a rehearsal, the API server as a program among them', () => {
    const programs = rehearsalPrograms('v1.35.4');
    expect(programs.map(({ name }) => name)).toEqual(['etcd', 'etcdctl', 'etcdutl', 'kube-apiserver']);
    expect(recipeOfBinary(programs[3] as never)).toMatchObject({
      version: 'v1.35.4',
      project: { id: 'kubernetes-v1.35.4' },
    });
  });

  it('refuses an artifact that is not in it', () => {
    const artifact = { kind: 'binary', name: 'kubelet', version: 'v9.9.9', installPath: '/x' } as const;
    expect(() => recipeOfBinary(artifact)).toThrowError(expect.objectContaining({ code: 'ARTIFACT_UNAVAILABLE' }));
  });

  it('has the etcd that each release was first built with, so that existing clusters do not change', () => {
    const versions = supportedKubernetesVersions().map((version) => [version, componentVersions(version).etcd]);
    expect(Object.fromEntries(versions)).toMatchObject({
      'v1.37.3': 'v3.7.4',
      'v1.36.3': 'v3.6.16',
      'v1.36.1': 'v3.6.14',
      'v1.35.4': 'v3.6.14',
      'v1.34.4': 'v3.6.14',
    });
  });

  it('builds the images of tests with the default release, so that a cold cache builds only one', () => {
    const images = testArtifacts().filter((artifact) => artifact.kind === 'image');
    const projects = images.flatMap((image) =>
      recipesOfImage(image).binaries.map(({ project }) => project.builtWith?.id),
    );
    expect(projects).toEqual([`kubernetes-${supportedKubernetesVersions()[0]}`]);
  });
});

describe('recipes', () => {
  const recipes = supportedKubernetesVersions().flatMap((version) => binaryRecipes(version));

  it('pins every module with a well-formed h1 sum (32 bytes)', () => {
    for (const { path, sum } of recipes.flatMap((recipe) => recipe.project.modules)) {
      expect(sum, path).toMatch(/^h1:[A-Za-z0-9+/]{43}=$/);
      expect(Buffer.from(sum?.slice(3) ?? '', 'base64'), path).toHaveLength(32);
    }
  });

  it('pins one module version by one sum', () => {
    const sums = new Map<string, Set<string>>();
    for (const { path, version, sum } of recipes.flatMap((recipe) => recipe.project.modules)) {
      const key = `${path}@${version}`;
      sums.set(key, (sums.get(key) ?? new Set()).add(sum ?? ''));
    }
    for (const [key, values] of sums) expect([...values], key).toHaveLength(1);
    const kubernetes = [...sums].filter(([key]) => key.startsWith('k8s.io/kubernetes@'));
    expect(new Set(kubernetes.flatMap(([, values]) => [...values])).size).toBe(kubernetes.length);
  });

  it('downloads over https only, with a published checksum, for the right version', () => {
    for (const { name, version, release } of recipes) {
      if (!release) continue;
      expect(release.url, name).toMatch(/^https:\/\/(dl\.k8s\.io|github\.com|get\.helm\.sh)\//);
      expect(release.checksumUrl, name).toMatch(/^https:\/\/(dl\.k8s\.io|github\.com|get\.helm\.sh)\//);
      expect(release.url, name).toContain(version);
    }
  });

  it('builds the packages of one project under file names that do not collide', () => {
    for (const version of supportedKubernetesVersions()) {
      const names = binaryRecipes(version).map((recipe) => `${recipe.project.id}/${outputFileName(recipe)}`);
      expect(new Set(names).size).toBe(names.length);
    }
  });

  it('knows that go names a program by its path without the major version', () => {
    const names = Object.fromEntries(binaryRecipes('v1.36.3').map((recipe) => [recipe.name, outputFileName(recipe)]));
    expect(names).toMatchObject({ etcd: 'server', etcdctl: 'etcdctl', flanneld: 'flannel', pause: 'pause' });
  });
});
