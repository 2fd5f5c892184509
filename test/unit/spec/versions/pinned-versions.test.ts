import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { componentVersions, requiredArtifacts, withRehearsalPrograms } from '../../../../src/artifacts/catalog.ts';
import { forArch, goArch } from '../../../../src/artifacts/platform.ts';
import { binariesFor } from '../../../../src/artifacts/recipes/recipes.ts';
import { clusterFileText } from '../../../../src/spec/export.ts';
import { demoSpec, renderClusterYaml } from '../../../../src/spec/init.ts';
import { type LoadedSpec, loadSpec, parseSpec, specWithVersion } from '../../../../src/spec/load.ts';
import { storedValuesOf, withNewDefaults, withStoredValues } from '../../../../src/spec/omitted-fields.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import type { PinnedVersions } from '../../../../src/spec/versions/pinned-versions.ts';
import { KUBERNETES_VERSIONS } from '../../../../src/spec/versions/releases.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

const load = (versions: PinnedVersions, kubernetesVersion = 'v1.37.3'): LoadedSpec =>
  parseSpec(clusterFileText({ ...demoSpec(), kubernetesVersion, versions }));

it('gives machines, images and rehearsals the pinned releases, on both architectures', () => {
  const { spec } = load({ runc: '1.5.10', containerd: 'v2.4.3', etcd: 'v3.7.5' });
  const foreign = forArch(requiredArtifacts(spec), goArch() === 'arm64' ? 'amd64' : 'arm64');
  const recipes = withRehearsalPrograms(
    foreign.filter(({ name }) => /^(runc|containerd|ctr|etcd)/.test(name)),
    'v1.37.3',
  ).flatMap(binariesFor);
  const tags = recipes.flatMap(({ release }) => /\w+\/releases\/download\/[^/]+/.exec(release?.url ?? '') ?? []);
  expect([...new Set(tags)].map((tag) => tag.replace(/\/.*\//, ' '))).toEqual([
    'etcd v3.7.5',
    'containerd v2.4.3',
    'runc v1.5.10',
  ]);
});

it.each([
  [{ runc: 'v1.6.0' }, /another minor version than the v1.5.2.*patch release of v1.5/s],
  [{ containerd: 'v1.7.29' }, /another configuration/],
  [{ etcd: 'v3.8.0' }, /another storage version/],
  [{ etcd: 'v3.7.6-rc.0' }, /is not a release/],
  [{ runc: 'v1.5.04' }, /is not a release/],
])('refuses %j', (versions, reason) => expect(() => load(versions)).toThrow(reason));

it.each([
  ['v3.6.18', 'v1.36.3', 'v3.6.18'],
  ['v3.6.15', 'v1.36.3', 'v3.6.16'],
  ['v3.6.18', 'v1.37.3', 'v3.7.4'],
])('with etcd %s pinned, an upgrade to %s runs %s, and a rollback returns to the pin', async (etcd, to, expected) => {
  const upgraded = await specWithVersion(load({ etcd }, 'v1.36.1').spec, to);
  expect(componentVersions(to, upgraded.versions).etcd).toBe(expected);
  expect(load({ etcd }, to).warnings.some(({ message }) => message.includes('has no effect'))).toBe(expected !== etcd);
  expect(componentVersions('v1.36.1', (await specWithVersion(upgraded, 'v1.36.1')).versions).etcd).toBe(etcd);
});

it.each(KUBERNETES_VERSIONS)('gives a new cluster of %s a patched runc, and leaves an older one alone', (version) => {
  const { spec, warnings } = parseSpec(renderClusterYaml({ kubernetesVersion: version }));
  const runcOf = (versions?: PinnedVersions) =>
    requiredArtifacts({ ...spec, versions }).filter(({ name }) => name === 'runc');
  expect([...runcOf(spec.versions), ...runcOf()].map((one) => one.version)).toEqual(['v1.5.4', 'v1.5.2']);
  expect(warnings.filter(({ message }) => message.includes('runc'))).toEqual([]);
  expect(runcOf(spec.versions).flatMap(binariesFor)[0]?.project.modules[0]?.sum).toMatch(/^h1:/);
});

describe('containerd, where cluster.yaml omits it', () => {
  const directory = useDirectory();
  const containerdOf = ({ kubernetesVersion, versions }: ClusterSpec) =>
    componentVersions(kubernetesVersion, versions).containerd;

  async function specOf(kubernetesVersion: string): Promise<ClusterSpec> {
    const path = join(directory, 'cluster.yaml');
    await writeFile(path, renderClusterYaml({ kubernetesVersion }));
    return (await loadSpec(path)).spec;
  }

  /** The next command, after the cluster has stored `spec` and its file has this version. */
  const next = async (spec: ClusterSpec, version: string) =>
    withNewDefaults(withStoredValues(await specOf(version), storedValuesOf(parse(clusterFileText(spec)))));

  it('is v2.3 in a new cluster of v1.36, v2.4 after its upgrade, and v2.3 on a worker that is held back', async () => {
    const built = await specOf('v1.36.8');
    const upgraded = await next(built, 'v1.37.3');
    const held = { ...upgraded, kubernetesVersion: 'v1.36.8' };
    const specs = [built, await next(built, 'v1.36.8'), upgraded, held];
    expect(specs.map(containerdOf)).toEqual(['v2.3.8', 'v2.3.8', 'v2.4.2', 'v2.3.8']);
  });

  it.each([
    ['was built before this default', { ...demoSpec(), kubernetesVersion: 'v1.36.8' }, 'v2.4.2'],
    ['comes from v1.35', demoSpec({ kubernetesVersion: 'v1.35.4' }), 'v2.4.2'],
    ['had a pin', load({ containerd: 'v2.4.3' }, 'v1.36.8').spec, 'v2.4.3'],
  ])('is not downgraded in a cluster that %s', async (_, running, expected) => {
    expect(containerdOf(await next(running, 'v1.36.8'))).toBe(expected);
  });
});

it('a pin chooses containerd v2.3 only from Kubernetes v1.36 on, and never an older patch release', () => {
  expect(() => load({ containerd: 'v2.3.8' }, 'v1.35.4')).toThrow(/another minor version/);
  expect(load({ containerd: 'v2.3.8' }).warnings.map(({ message }) => message)).toEqual([
    expect.stringContaining('has no effect'),
  ]);
  const pins = ['v2.3.1', 'v2.3.10'].map((containerd) => componentVersions('v1.36.8', { containerd }).containerd);
  expect(pins).toEqual(['v2.3.8', 'v2.3.10']);
});
