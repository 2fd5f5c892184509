import { expect, it } from 'vitest';
import { requiredArtifacts, withRehearsalPrograms } from '../../../src/artifacts/catalog.ts';
import { VERSION } from '../../support/versions.ts';

it.each([
  [false, undefined],
  [true, 'v1.0.0'],
])('a bundle for fips: %s has the build of the API server that opens its backups', (fips, module) => {
  const artifacts = withRehearsalPrograms(requiredArtifacts({ kubernetesVersion: VERSION, fips }), VERSION);
  const servers = artifacts.filter(({ kind, name }) => kind === 'binary' && name === 'kube-apiserver');
  expect(servers.map((server) => server.fips)).toEqual([module]);
});
