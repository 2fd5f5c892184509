import { describe, expect, it, vi } from 'vitest';
import { listScenarios, showScenario } from '../../../src/drills/catalogue.ts';
import { recordingContext } from '../../helpers/context.ts';
import { makeScenario } from '../../helpers/drills/drill.ts';
import { createFakeDriver } from '../../helpers/fake-machines/driver.ts';
import { healthyCluster } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';

const spec = makeSpec({ workers: 1 });
const parts = {
  scenarios: [
    makeScenario({ name: 'api-server-kill' }),
    makeScenario({ name: 'etcd-kill', family: 'etcd' }),
    makeScenario({ name: 'quorum-loss', family: 'etcd', beyondTolerance: true }),
    makeScenario({ name: 'zone-loss', family: 'machine', needs: { zones: 3 } }),
  ],
  observe: () => healthyCluster(spec),
};

describe('the catalogue', () => {
  it('says what this cluster lacks, by its file, and of its machines when they are asked', async () => {
    const whyNot = vi.fn(async () => 'no nft');
    const list = async (probe: boolean) => {
      const entries = await listScenarios(recordingContext(), spec, {
        parts: { ...parts, whyNot },
        drivers: () => createFakeDriver(),
        probe,
      });
      return entries.map(({ skipped }) => skipped);
    };
    const beyond = 'this scenario causes more failures than any cluster tolerates; --beyond-tolerance runs it';
    const lack = 'needs 3 zones, the cluster has 0';
    expect(await list(false)).toEqual([undefined, undefined, beyond, lack]);
    expect(whyNot).not.toHaveBeenCalled();
    expect(await list(true)).toEqual(['no nft', 'no nft', 'no nft', lack]);
  });

  it('shows what a scenario may take away here', () => {
    const { radius, skipped } = showScenario(spec, 'zone-loss', { parts });
    expect([radius.mayHit, skipped]).toEqual([['cp1', 'cp2', 'cp3'], 'needs 3 zones, the cluster has 0']);
  });
});
