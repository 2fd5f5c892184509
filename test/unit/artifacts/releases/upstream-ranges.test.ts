import { expect, it } from 'vitest';
import {
  describeUntested,
  untestedPairs,
  versionPairs,
  withTestedRelease,
} from '../../../../src/artifacts/releases/upstream-ranges.ts';
import { renderClusterYaml } from '../../../../src/spec/init.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import { KUBERNETES_VERSIONS } from '../../../../src/spec/versions/releases.ts';

it.each(KUBERNETES_VERSIONS)('with %s, each range is that of the release line that quorate installs', (version) => {
  const pairs = versionPairs({ kubernetesVersion: version });
  expect(pairs.map(({ component }) => component)).toEqual(['containerd', 'cilium', 'metrics-server', 'metallb']);
  expect(pairs.filter(({ listed }) => listed === 'unknown')).toEqual([]);
});

it.each([
  ['v1.37.3', 'flannel', []],
  ['v1.37.3', 'cilium', ['cilium']],
  ['v1.36.3', 'cilium', ['containerd']],
  ['v1.34.4', 'none', ['containerd']],
])('a cluster of %s with %s has the untested components %j', (kubernetesVersion, cni, expected) => {
  expect(untestedPairs({ kubernetesVersion, networking: { cni } }).map(({ component }) => component)).toEqual(expected);
});

it('releases share the line of a component, which has the pinned version', () => {
  const versions = { containerd: 'v2.4.3' };
  const pairs = ['v1.36.3', 'v1.35.4'].flatMap((kubernetesVersion) => untestedPairs({ kubernetesVersion, versions }));
  expect(describeUntested(pairs)).toEqual([
    'upstream has not tested containerd v2.4.3 with Kubernetes v1.36.3, v1.35.4; it lists v1.37',
  ]);
});

it.each([
  [{ driver: 'ssh' }, 'v1.36.8'],
  [{ driver: 'ssh', cni: 'flannel' }, 'v1.37.3'],
  [{ cni: 'cilium' }, 'v1.36.8'],
  [{}, 'v1.37.3'],
] as const)('the first file for %j has %s, and no untested pair', (options, expected) => {
  const { spec } = parseSpec(
    withTestedRelease((kubernetesVersion) => renderClusterYaml({ ...options, kubernetesVersion })),
  );
  expect([spec.kubernetesVersion, untestedPairs(spec)]).toEqual([expected, []]);
});
