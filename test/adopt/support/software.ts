// The packages and images of the hosts. The packages have upstream's paths, and the cache's programs.
import { linkSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { requiredArtifacts } from '../../../src/artifacts/catalog.ts';
import { type ListedArtifact, listArtifacts } from '../../../src/artifacts/list.ts';

/** The newest first. */
export const VERSIONS = ['v1.37.3', 'v1.36.3'] as const;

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

function artifactsOf(version: string): Promise<readonly ListedArtifact[]> {
  return listArtifacts(requiredArtifacts({ kubernetesVersion: version, networking: { cni: 'none' } }));
}

export async function isCached(version: string): Promise<boolean> {
  return (await artifactsOf(version)).every(({ state }) => state === 'cached');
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
      await pack(directory, name, version, { [`usr/bin/${name}`]: await programPath(name, version) });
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
      tags.push(`${artifact.reference} ${kubeadms}\n`);
    }
  }
  writeFileSync(join(directory, 'tags'), tags.join(''));
}
