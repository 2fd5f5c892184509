import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { BundleOpener } from '../../../../src/artifacts/bundle/open.ts';
import { type FileKey, fileKey, type Origin, relativePath, storeInCache } from '../../../../src/artifacts/cache.ts';
import { requiredArtifacts } from '../../../../src/artifacts/catalog.ts';
import { forArch } from '../../../../src/artifacts/platform.ts';
import { planOf } from '../../../../src/change/engine/plan.ts';
import { nodesWithUnbundledPlugins, unbundledPluginNotes } from '../../../../src/change/up/unbundled-plugins.ts';
import { upPlan } from '../../../../src/change/up/up-plan.ts';
import { noteOf } from '../../../../src/cluster/findings/views.ts';
import { silentContext } from '../../../../src/core/context.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { useSandbox } from '../../artifacts/support/sandbox.ts';
import { withFacts } from './scenario.ts';

const spec = makeSpec();
const healthy = await healthyCluster(spec);
const observed = withFacts(healthy, 'w1', ({ binaries: { '/opt/cni/bin/macvlan': _, ...binaries } }) => ({ binaries }));
const cluster = { fleet: { spec } as Fleet, observed };
const { arch } = observed.machines.w1?.facts ?? expect.fail();

function keyOf(name: string): FileKey {
  return fileKey(forArch(requiredArtifacts(spec), arch).find((one) => one.name === name) ?? expect.fail(name));
}

function bundleWith(name: string): BundleOpener {
  return async () => ({ dir: 'bundle', sums: new Map([[relativePath(keyOf(name), false), '']]) });
}

async function stepIds(bundle?: BundleOpener): Promise<readonly string[]> {
  const plan = await upPlan(silentContext(), cluster, { bundle });
  return planOf(spec, observed, plan).flatMap(({ steps }) => steps.map(({ id }) => id));
}

describe('a missing CNI plugin for secondary networks', () => {
  const sandbox = useSandbox();
  const cache = async (name: string, source: Origin): Promise<void> => {
    const path = join(sandbox.dir, name);
    await writeFile(path, name);
    await storeInCache(keyOf(name), path, { source, tookMs: 0 });
  };

  it('is a note and no change with an older bundle', async () => {
    await cache('loopback', 'bundle');
    expect(await stepIds()).toEqual([]);
    expect(await stepIds(bundleWith('loopback'))).toEqual([]);
    expect(unbundledPluginNotes(await nodesWithUnbundledPlugins(silentContext(), cluster)).map(noteOf)).toMatchObject([
      { text: expect.stringMatching(/^w1: .*new bundle/) },
    ]);
  });

  it('is installed once a bundle or the cache has it', async () => {
    await cache('loopback', 'bundle');
    expect(await stepIds(bundleWith('macvlan'))).toEqual(['w1/cni-plugins']);
    await cache('macvlan', 'download');
    expect(await stepIds()).toEqual(['w1/cni-plugins']);
  });

  it('is installed from a host that uses no bundle', async () => {
    expect(await stepIds()).toEqual(['w1/cni-plugins']);
    await cache('loopback', 'download');
    expect(await stepIds()).toEqual(['w1/cni-plugins']);
  });
});
