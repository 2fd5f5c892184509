import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { runDrills } from '../../../src/drills/run.ts';
import { recordingContext } from '../../helpers/context.ts';
import { makeScenario } from '../../helpers/drills/drill.ts';
import { createFakeDriver } from '../../helpers/fake-machines/driver.ts';
import { healthyCluster } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';

// Nothing here connects to the addresses of machines.
vi.mock('../../../src/cluster/kube/connects.ts', () => ({ probeTls: () => Promise.reject(new Error('no answer')) }));
vi.mock('../../../src/cluster/kube/tunnel.ts', () => ({ probeTlsFrom: async () => {} }));
vi.mock('../../../src/cluster/kube/operator-kubeconfig.ts', () => ({
  readOperatorKubeconfig: async () => '',
  caOf: () => '',
}));

const dir = mkdtempSync(join(tmpdir(), 'drill-'));
vi.stubEnv('QUORATE_STATE_DIR', join(dir, 'state'));
vi.stubEnv('QUORATE_RUNTIME_DIR', join(dir, 'run'));
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(dir, { recursive: true });
});

it('drills are refused where clients would go over SSH, before anything is broken', async () => {
  const spec = makeSpec({ workers: 1 });
  const healthy = await healthyCluster(spec);
  const answer = {};
  const { provider: _provider, ...driver } = createFakeDriver({
    power: 'running',
    rules: [{ when: ['sh'], answer }],
  });
  const confirm = vi.fn();
  const run = runDrills(recordingContext(), spec, {
    choice: { names: ['api-server-kill'] },
    confirm,
    drivers: () => driver,
    parts: { scenarios: [makeScenario({ name: 'api-server-kill' })], observe: async () => healthy },
  });
  await expect(run).rejects.toMatchObject({ code: 'DRILL_IMPOSSIBLE', hint: expect.stringContaining('jump host') });
  expect(confirm).not.toHaveBeenCalled();
});
