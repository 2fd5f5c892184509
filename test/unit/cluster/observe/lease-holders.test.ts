// Leases name hosts, and quorate leaves the host names of SSH hosts alone.
import { expect, it } from 'vitest';
import { foreignHolder, withMachineNames } from '../../../../src/cluster/observe/lease-holders.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { withFacts } from '../../change/up/scenario.ts';

const spec = makeSpec({ driver: 'ssh' });
const healthy = await healthyCluster(spec);

it.each([
  ['a host with a name of its own', ['cp2'], 'cp2', undefined],
  ['hosts that share a name', ['cp2', 'cp3'], 'server', undefined],
  ['no host', [], 'server', 'server'],
])('names the holder of a lease for %s', (_what, names, holder, foreign) => {
  const seen = names.reduce((before, name) => withFacts(before, name, () => ({ hostname: 'server' })), healthy);
  const leases = { 'kube-scheduler': { holder: 'server', renewedMs: 0, transitions: 0 } };
  const kube = withMachineNames(spec, { ...(seen.kube ?? expect.fail()), leases }, seen.machines);
  expect(kube.leases['kube-scheduler'].holder).toBe(holder);
  expect(foreignHolder(spec, { ...seen, kube }, 'kube-scheduler')).toBe(foreign);
});
