// Compares pinned versions with the tags of the components' Go modules.
import { ADDON_MODULES } from '../../src/artifacts/addons/index.ts';
import type { ComponentVersions } from '../../src/artifacts/components.ts';
import { messageOf } from '../../src/core/errors.ts';

/** pause and BusyBox are no modules. */
const MODULES: Readonly<Record<Exclude<keyof ComponentVersions, 'pause' | 'busybox'>, string>> = {
  kubernetes: 'k8s.io/kubernetes',
  etcd: 'go.etcd.io/etcd/server/v3',
  containerd: 'github.com/containerd/containerd/v2',
  runc: 'github.com/opencontainers/runc',
  cniPlugins: 'github.com/containernetworking/plugins',
  coredns: 'github.com/coredns/coredns',
  ...ADDON_MODULES,
};

const minorOf = (version: string) => version.replace(/\.\d+$/, '');
const patchOf = (version: string) => Number(version.split('.')[2]);

/** The module of Prometheus v3.15.0 is v0.315.0. */
const asRelease = (name: string, tag: string) =>
  name === 'prometheus' ? tag.replace(/^v0\.(\d)(\d\d)\./, (_all, major, minor) => `v${major}.${Number(minor)}.`) : tag;

/** One line for each minor version whose newest pin is behind. */
export async function newerPatches(
  releases: readonly ComponentVersions[],
  list: (module: string) => Promise<readonly string[]>,
): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const [name, module] of Object.entries(MODULES)) {
    const pins = releases.map((release) => release[name as keyof typeof MODULES]);
    try {
      const tags = (await list(module))
        .map((tag) => asRelease(name, tag))
        .filter((tag) => /^v\d+\.\d+\.\d+$/.test(tag));
      for (const minor of new Set(pins.map(minorOf))) {
        const newest = (all: readonly string[]) =>
          Math.max(...all.filter((one) => minorOf(one) === minor).map(patchOf));
        if (newest(tags) > newest(pins))
          lines.push(`${name}: ${minor}.${newest(pins)} is pinned, ${minor}.${newest(tags)} is released`);
      }
    } catch (error) {
      lines.push(`${name}: cannot list the versions of ${module}: ${messageOf(error)}`);
    }
  }
  return lines;
}
