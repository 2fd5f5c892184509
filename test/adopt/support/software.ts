// The packages and images of the hosts. The packages have upstream's paths, and the cache's programs.

import { existsSync, linkSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { ensureGo } from '../../../src/artifacts/build/go-toolchain.ts';
import { binaryKey, lookUpCache, storeInCache } from '../../../src/artifacts/cache.ts';
import { requiredArtifacts } from '../../../src/artifacts/catalog.ts';
import { type ListedArtifact, listArtifacts } from '../../../src/artifacts/list.ts';
import { pullArtifacts } from '../../../src/artifacts/pull.ts';
import type { Artifact } from '../../../src/artifacts/types.ts';
import { silentContext } from '../../../src/core/context.ts';
import { cacheDir } from '../../../src/core/files/paths.ts';
import { isOnlyAdopted } from '../../../src/spec/versions/releases.ts';
import { PREVIOUS_MINOR, VERSION } from '../../support/versions.ts';
import { OLD_ETCD, oldEtcdImage } from './old-etcd.ts';

/** The newest first. */
export const VERSIONS = [VERSION, PREVIOUS_MINOR] as const;

const UNITS = 'usr/lib/systemd/system';
const KUBELET_UNIT = `[Service]
ExecStart=/usr/bin/kubelet
Restart=always
StartLimitInterval=0
RestartSec=10

[Install]
WantedBy=multi-user.target
`;
const KUBEADM_DROP_IN = `[Service]
Environment="KUBELET_KUBECONFIG_ARGS=--bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf --kubeconfig=/etc/kubernetes/kubelet.conf"
Environment="KUBELET_CONFIG_ARGS=--config=/var/lib/kubelet/config.yaml"
EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env
EnvironmentFile=-/etc/default/kubelet
ExecStart=
ExecStart=/usr/bin/kubelet $KUBELET_KUBECONFIG_ARGS $KUBELET_CONFIG_ARGS $KUBELET_KUBEADM_ARGS $KUBELET_EXTRA_ARGS
`;
const TEXTS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  kubelet: { [`${UNITS}/kubelet.service`]: KUBELET_UNIT, 'etc/kubernetes/manifests/.kubelet-keep': '' },
  kubeadm: { [`${UNITS}/kubelet.service.d/10-kubeadm.conf`]: KUBEADM_DROP_IN },
};

/** Releases that conda-forge has, for clusters from before v1.34. */
export const OLD_VERSIONS = { 30: 'v1.30.3', 31: 'v1.31.4', 32: 'v1.32.3', 33: 'v1.33.4', 34: 'v1.34.3' } as const;

const PROGRAMS = [
  'kubelet',
  'kubeadm',
  'kubectl',
  'kube-apiserver',
  'kube-controller-manager',
  'kube-scheduler',
  'kube-proxy',
];

/** The hosts have Debian's. */
const RUNTIME: readonly string[] = ['containerd', 'containerd-shim-runc-v2', 'ctr', 'runc'];

const isOld = (version: string) => Object.values<string>(OLD_VERSIONS).includes(version);

/** An old release borrows what is not Kubernetes from a cached one. Its etcd has the right minor version. */
function wantedOf(version: string): readonly Artifact[] {
  const of = (kubernetesVersion: string) =>
    requiredArtifacts({ kubernetesVersion, networking: { cni: 'none' } }).filter(({ name }) => !RUNTIME.includes(name));
  if (!isOld(version)) return of(version);
  const lenderOf = ({ name }: Artifact): string => {
    if (name.startsWith('etcd')) return isOnlyAdopted(version) ? version : VERSIONS[1];
    return PROGRAMS.includes(name) ? version : VERSIONS[0];
  };
  return [version, ...VERSIONS].flatMap((lender) => of(lender).filter((one) => lenderOf(one) === lender));
}

function artifactsOf(version: string): Promise<readonly ListedArtifact[]> {
  return listArtifacts(wantedOf(version));
}

export async function isCached(version: string): Promise<boolean> {
  return (await artifactsOf(version)).every(({ state }) => state === 'cached');
}

export async function pullSoftware(version: string): Promise<void> {
  if (await isCached(version)) return;
  if (isOld(version)) await takeFromConda(version);
  await pullArtifacts(silentContext(), wantedOf(version));
}

/** Without upstream's downloads, quorate would compile each release for a quarter of an hour. */
export async function takeFromConda(version: string): Promise<void> {
  const found = await Promise.all(PROGRAMS.map((name) => lookUpCache(binaryKey({ name, version }))));
  if (found.every(({ state }) => state === 'cached')) return;
  if ((await execa('micromamba', ['--version'], { reject: false })).exitCode !== 0) return;
  const prefix = join(cacheDir(), `conda-${version}`);
  const packages = ['server', 'node', 'client'].map((part) => `kubernetes-${part}=${version.slice(1)}`);
  await execa('micromamba', [
    'create',
    '-y',
    '--no-deps',
    '--always-copy',
    '-p',
    prefix,
    '-c',
    'conda-forge',
    ...packages,
  ]);
  for (const name of PROGRAMS)
    await storeInCache(binaryKey({ name, version }), join(prefix, 'bin', name), { source: 'build', tookMs: 0 });
  rmSync(prefix, { recursive: true });
}

export async function programPath(name: string, version: string): Promise<string> {
  const listed = await artifactsOf(version);
  const path = listed.find(({ artifact }) => artifact.kind === 'binary' && artifact.name === name)?.path;
  return path ?? Promise.reject(new Error(`the cache has no ${name} for Kubernetes ${version}`));
}

/** Fills `directory` with an apt repository: Kubernetes in each of `versions`, and Debian's containerd. */
export async function writePackages(directory: string, versions: readonly string[]): Promise<void> {
  mkdirSync(directory, { recursive: true });
  for (const version of versions) {
    for (const name of ['kubelet', 'kubeadm', 'kubectl']) {
      const helpers = name === 'kubeadm' && version === OLD_VERSIONS[30] && { 'usr/bin/crictl': await crictl() };
      await pack(directory, name, version, { [`usr/bin/${name}`]: await programPath(name, version), ...helpers });
    }
  }
  const plugins = ['ptp', 'host-local', 'loopback'].map(async (name) => [
    `opt/cni/bin/${name}`,
    await programPath(name, versions[0] ?? ''),
  ]);
  await pack(directory, 'kubernetes-cni', 'v1.9.1', Object.fromEntries(await Promise.all(plugins)));
  await execa('apt-get', ['download', 'containerd', 'runc'], { cwd: directory });
  const entry = 'dpkg-deb -f "$f"; echo "Filename: ./$f"; stat -c "Size: %s" "$f"; sha256sum < "$f"';
  const index = `for f in *.deb; do ${entry} | sed 's/^/SHA256: /; s/ *-$/\\n/'; done > Packages`;
  await execa('sh', ['-c', index], { cwd: directory });
}

/** kubeadm v1.30 reaches the runtime through it. */
async function crictl(): Promise<string> {
  const cwd = join(cacheDir(), 'test-adopt', 'crictl');
  if (existsSync(join(cwd, 'crictl'))) return join(cwd, 'crictl');
  mkdirSync(cwd, { recursive: true });
  writeFileSync(join(cwd, 'go.mod'), 'module crictl\nrequire sigs.k8s.io/cri-tools v1.34.0\n');
  const build = ['build', '-mod=mod', '-o', 'crictl', 'sigs.k8s.io/cri-tools/cmd/crictl'];
  await execa(await ensureGo(silentContext()), build, { cwd, env: { CGO_ENABLED: '0' } });
  return join(cwd, 'crictl');
}

async function pack(directory: string, name: string, version: string, programs: Record<string, string>): Promise<void> {
  const tree = join(directory, name);
  const at = (path: string) => {
    mkdirSync(dirname(join(tree, path)), { recursive: true });
    return join(tree, path);
  };
  const fields = `Package: ${name}\nVersion: ${version.slice(1)}-1.1\nArchitecture: all\n`;
  writeFileSync(at('DEBIAN/control'), `${fields}Maintainer: test\nDescription: ${name}\n`);
  for (const [path, text] of Object.entries(TEXTS[name] ?? {})) writeFileSync(at(path), text);
  for (const [path, source] of Object.entries(programs)) linkSync(source, at(path));
  await execa('dpkg-deb', ['-Znone', '--build', tree, directory]);
  rmSync(tree, { recursive: true });
}

/** Fills `directory` with image archives, and with `tags`: each image's reference, and kubeadm's. */
export async function writeImages(directory: string, versions: readonly string[]): Promise<void> {
  mkdirSync(directory, { recursive: true });
  const tags: string[] = [];
  for (const version of versions) {
    const list = ['config', 'images', 'list', '--kubernetes-version', version];
    const wanted = (await execa(await programPath('kubeadm', version), list)).stdout.split('\n');
    for (const { artifact, path } of await artifactsOf(version)) {
      if (artifact.kind !== 'image' || path === undefined) continue;
      const kubeadms = wanted.find((reference) => reference.includes(`/${artifact.name}:`));
      if (kubeadms === undefined) continue;
      linkSync(path, join(directory, `${artifact.name}-${version}.tar`));
      const hasOldEtcd = artifact.name === 'etcd' && isOnlyAdopted(version);
      if (hasOldEtcd)
        linkSync(await oldEtcdImage((name) => programPath(name, version)), join(directory, `old-etcd-${version}.tar`));
      tags.push(`${hasOldEtcd ? `registry.k8s.io/etcd:${OLD_ETCD}-0` : artifact.reference} ${kubeadms}\n`);
    }
  }
  writeFileSync(join(directory, 'tags'), tags.join(''));
}
