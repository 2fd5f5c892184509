import { expect, it } from 'vitest';
import { componentVersions } from '../../../../src/artifacts/components.ts';
import { ETCD_UPGRADES, etcdStopBefore, etcdUpgrades } from '../../../../src/artifacts/releases/etcd-upgrades.ts';
import { ADOPTED_VERSIONS, KUBERNETES_VERSIONS } from '../../../../src/spec/versions/releases.ts';
import { parseVersion } from '../../../../src/spec/versions/versions.ts';

const RELEASES = [...KUBERNETES_VERSIONS, ...ADOPTED_VERSIONS];
const etcdOf = (release: string): string => componentVersions(release).etcd;
const minorOf = (version: string): number => parseVersion(version)?.minor ?? 0;

it.each([
  ['3.5.31', '3.6.5-0', '3.5.37'],
  ['3.5.32-0', '3.6.5-0', undefined],
  ['3.6.10', '3.7.0-0', '3.6.16'],
  ['v3.6.11', 'v3.7.4', undefined],
  ['3.5.37', '3.7.0', '3.6.16'],
  ['3.5.12', '3.5.24-0', undefined],
  ['3.7.0', '3.6.8', undefined],
])('etcd %s goes to %s through %s', (from, to, through) => {
  expect(etcdStopBefore(from, to)?.release).toBe(through);
});

it('the table knows and allows every upgrade between listed releases', () => {
  for (const from of RELEASES)
    for (const to of RELEASES.filter((one) => minorOf(one) === minorOf(from) + 1)) {
      expect(etcdUpgrades(etcdOf(from), etcdOf(to))).toHaveLength(minorOf(etcdOf(to)) - minorOf(etcdOf(from)));
      expect(etcdStopBefore(etcdOf(from), etcdOf(to))).toBeUndefined();
    }
});

it('the releases in between are in the catalog', () => {
  for (const { through } of ETCD_UPGRADES) expect(RELEASES.map(etcdOf)).toContain(`v${through}`);
});
