// Which runc a cluster gets if its file names none.

import { afterEach, describe, expect, it, vi } from 'vitest';
import type { BundleOpener } from '../../../../src/artifacts/bundle/open.ts';
import { componentVersions, requiredArtifacts } from '../../../../src/artifacts/catalog.ts';
import { pullArtifacts } from '../../../../src/artifacts/pull.ts';
import { pullFixedRunc } from '../../../../src/artifacts/releases/fixed-runc.ts';
import { makePlan } from '../../../../src/change/engine/plan.ts';
import { type RuncOptions, withDefaultRunc } from '../../../../src/change/open/default-runc.ts';
import { openFleet } from '../../../../src/change/open/open-fleet.ts';
import { PHASES } from '../../../../src/change/up/phases.ts';
import { createDrivers } from '../../../../src/machines/drivers.ts';
import { writeClusterRecord } from '../../../../src/machines/local/records.ts';
import type { MachineDriver } from '../../../../src/machines/machine.ts';
import { FIXED_RUNC } from '../../../../src/spec/settings/security-defaults.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { KUBERNETES_VERSIONS } from '../../../../src/spec/versions/releases.ts';
import { absentCluster, healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { fakeSource } from '../../artifacts/support/fake-source.ts';
import { recordingContext, useSandbox } from '../../artifacts/support/sandbox.ts';

const OLD = 'v1.5.2';
const SPEC = makeSpec({ driver: 'local' });
const BARE = absentCluster(SPEC);
const RUNC = requiredArtifacts(SPEC).filter(({ name }) => name === 'runc');
const sandbox = useSandbox();
afterEach(() => vi.unstubAllEnvs());

function bundleWith(...versions: readonly string[]): BundleOpener {
  return async () => ({ dir: sandbox.dir, sums: new Map(versions.map((one) => [`runc/${one}/runc`, ''])) });
}

/** A host is prepared for one specification, with its pins. */
function preparedFor(built: ClusterSpec): MachineDriver {
  const driver = createDrivers({ nodeImage: () => expect.fail('no image is needed') })('local');
  const provider = driver.provider ?? expect.fail('the local driver creates machines');
  const isHostPrepared = async (_: unknown, spec: ClusterSpec) => spec.versions?.runc === built.versions?.runc;
  return { ...driver, provider: { ...provider, isHostPrepared } };
}

async function open(observed: Seen, options: RuncOptions = {}, file: ClusterSpec = SPEC) {
  const { ctx, events } = recordingContext();
  const cluster = await withDefaultRunc(ctx, { fleet: openFleet(ctx, file), observed }, options);
  const { spec } = cluster.fleet;
  const { runc } = componentVersions(spec.kubernetesVersion, spec.versions);
  return { spec, runc, observed: cluster.observed, said: JSON.stringify(events) };
}

describe('a new cluster', () => {
  const warned = { runc: OLD, said: expect.stringContaining('known CVEs') };

  it.each([...KUBERNETES_VERSIONS, 'v1.36.99'])('of %s gets the fixed runc', async (kubernetesVersion) => {
    expect((await open(BARE, {}, { ...SPEC, kubernetesVersion })).runc).toBe(FIXED_RUNC);
  });

  it('gets the runc that its file names', async () => {
    expect((await open(BARE, {}, { ...SPEC, versions: { runc: OLD } })).runc).toBe(OLD);
  });

  it('gets the newest runc of its bundle, and a warning if that is the old one', async () => {
    expect(await open(BARE, { bundle: bundleWith(OLD, FIXED_RUNC) })).toMatchObject({ runc: FIXED_RUNC, said: '[]' });
    expect(await open(BARE, { bundle: bundleWith(OLD) })).toMatchObject(warned);
  });

  it.each([
    ['bundle', warned],
    ['download', { runc: FIXED_RUNC, observed: { missingArtifacts: expect.arrayContaining(['runc']) } }],
  ] as const)('takes a cached old runc only on an offline host: from a %s', async (source, expected) => {
    await pullArtifacts(recordingContext().ctx, RUNC, { sources: [fakeSource(source, 'everything')] });
    expect(await open(BARE)).toMatchObject(expected);
  });
});

describe.each([
  [OLD, SPEC],
  [FIXED_RUNC, { ...SPEC, versions: { runc: FIXED_RUNC } }],
])('a cluster with runc %s', (runc, built: ClusterSpec) => {
  it('has nothing to do', async () => {
    const seen = { ...(await healthyCluster(built)), hostPrepared: built === SPEC };
    const { spec, observed } = await open(seen, { drivers: () => preparedFor(built) });
    expect(spec).toEqual(built);
    expect(makePlan(spec, observed, PHASES)).toEqual([]);
  });

  it('gives it to a replaced machine', async () => {
    const seen = await healthyCluster(built);
    const machines = { ...seen.machines, cp1: { name: 'cp1', state: 'absent' as const } };
    expect((await open({ ...seen, machines })).runc).toBe(runc);
  });

  it('keeps it while all local machines are off', async () => {
    vi.stubEnv('QUORATE_STATE_DIR', sandbox.dir);
    await writeClusterRecord({ spec: built, bridge: 'q-test', createdMs: 1 });
    const machines = Object.fromEntries(SPEC.machines.map(({ name }) => [name, { name, state: 'stopped' as const }]));
    expect((await open({ ...BARE, machines })).runc).toBe(runc);
  });

  it('has it again after a restore to bare hosts', async () => {
    expect((await open(BARE, { archived: { runc: built.versions?.runc } })).runc).toBe(runc);
  });

  it('keeps it in the restore of a backup without a pin', async () => {
    expect((await open(await healthyCluster(built), { archived: { runc: undefined } })).runc).toBe(runc);
  });
});

it.each([
  ['adds the fixed runc', ['runc'], undefined, [FIXED_RUNC]],
  ['goes on if no source has it', [], undefined, []],
  ['asks no other source than an old bundle', ['runc'], bundleWith(OLD), []],
])('a pull or a bundle %s', async (_title, has: string[], bundle, expected) => {
  const options = { bundle, sources: [fakeSource('download', has)] };
  const pulled = await pullFixedRunc(recordingContext().ctx, SPEC, RUNC, options);
  expect(pulled.map(({ artifact }) => artifact.version)).toEqual(expected);
});
