import { expect, it } from 'vitest';
import { observeStored } from '../../../../src/cluster/observe/stored.ts';
import type { Observation } from '../../../../src/cluster/observed.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { createFleet } from '../../../../src/machines/fleet.ts';
import { CLUSTER_FILE_PATH } from '../../../../src/node/paths.ts';
import { clusterFileText } from '../../../../src/spec/export.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import { API_DOWN, healthyCluster } from '../../../helpers/observed.ts';
import { makeMachine, makeSpec } from '../../../helpers/spec/spec.ts';

const spec = makeSpec();
const CONFIGURATION = `clusterName: demo\n${'# long enough for a length of two bytes\n'.repeat(4)}`;
const field = (number: number, text: string) =>
  String.fromCharCode(number * 8 + 2, 128 + (text.length % 128), text.length >> 7) + text;
const ENTRY = field(2, field(1, 'ClusterConfiguration') + field(2, CONFIGURATION));
const CONFIG_MAP = `k8s\0${field(1, 'type')}${field(2, `${field(1, 'metadata')}${ENTRY}\x20\x01`)}`;

async function storedWith(value: string, change: Partial<Observation>) {
  const stdout = JSON.stringify({ kvs: [{ value: Buffer.from(value, 'latin1').toString('base64') }] });
  const driver = createFakeDriver({
    power: 'running',
    rules: [{ when: ({ argv }) => argv.includes('get'), answer: { stdout } }],
  });
  const copy = clusterFileText({
    ...spec,
    machines: spec.machines.map((one) => makeMachine({ ...one, driver: 'local' })),
  });
  for (const [name, text] of Object.entries({ cp1: 'spec: [', cp2: copy }))
    driver.inside(spec, name).files.set(CLUSTER_FILE_PATH, { content: Buffer.from(text), mode: 0o644 });
  const observed = { ...(await healthyCluster(spec)), ...change };
  return (
    await observeStored(
      silentContext(),
      createFleet(spec, () => driver),
      observed,
    )
  ).stored;
}

it('reads nothing while the API has the settings', async () => {
  expect(await storedWith(CONFIG_MAP, {})).toBeUndefined();
});

it('reads etcd and the valid copies of cluster.yaml while the API is down', async () => {
  expect(await storedWith(CONFIG_MAP, { kube: API_DOWN })).toMatchObject({
    clusterConfiguration: CONFIGURATION,
    copies: [{ name: 'demo', networking: spec.networking }],
  });
});

it('has only the copies where ConfigMaps are encrypted', async () => {
  const stored = await storedWith('k8s:enc:aescbc:v1:key:\x12\xff', { kube: API_DOWN });
  expect(stored).toMatchObject({ clusterConfiguration: undefined, copies: [{ name: 'demo' }] });
});
