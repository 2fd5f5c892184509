// What was changed by hand is found on machines, with what quorate had written there.
import { createHash } from 'node:crypto';
import { beforeAll, expect, it } from 'vitest';
import { findManualChanges } from '../../../../../src/change/files/by-hand/find.ts';
import { writtenCopyPath } from '../../../../../src/change/files/written.ts';
import type { OpenCluster } from '../../../../../src/change/open/open-cluster.ts';
import { silentContext } from '../../../../../src/core/context.ts';
import { type HealthyFleet, healthyFleet } from '../../../../helpers/observed.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';

const KUBELET = '/var/lib/kubelet/config.yaml';
const spec = makeSpec();
let healthy: HealthyFleet;
beforeAll(async () => {
  healthy = await healthyFleet(spec, Date.parse('2026-11-20T12:00:00Z'));
});

/** The healthy cluster, with a file of w1 that has one more line. */
function edited(hasCopies: boolean, defaults = 'KUBELET_EXTRA_ARGS=\n'): OpenCluster {
  const files = new Map(healthy.files.w1?.map(({ path, content }) => [path, String(content)]));
  files.set(KUBELET, `${files.get(KUBELET)}maxPods: 200\n`);
  files.set('/etc/default/kubelet', defaults);
  const machine = healthy.observed.machines.w1 ?? expect.fail('no w1');
  const facts = machine.facts ?? expect.fail('no facts');
  const sha256 = createHash('sha256')
    .update(files.get(KUBELET) ?? '')
    .digest('hex');
  const seen = Object.entries(facts.files).filter(([path]) => hasCopies || !path.startsWith(writtenCopyPath('')));
  const changed = { ...Object.fromEntries(seen), [KUBELET]: { sha256, mode: 0o600, mtimeMs: 0 } };
  const w1 = { ...machine, facts: { ...facts, files: changed } };
  const readFile = async (_ctx: unknown, path: string) =>
    files.has(path) ? Buffer.from(files.get(path) ?? '') : undefined;
  return {
    fleet: { spec, machine: () => ({ readFile }) },
    observed: { ...healthy.observed, machines: { ...healthy.observed.machines, w1 } },
  } as unknown as OpenCluster;
}

it.each([
  ['with copies', true],
  ['as earlier versions have left it', false],
])('a changed file on a machine %s', async (_how, hasCopies) => {
  const written = String(healthy.files.w1?.find(({ path }) => path === KUBELET)?.content);
  const names = spec.machines.map(({ name }) => name);
  expect(await findManualChanges(silentContext(), edited(hasCopies), names)).toEqual([
    { machine: 'w1', path: KUBELET, written, current: `${written}maxPods: 200\n` },
  ]);
});

it('flags in /etc/default/kubelet', async () => {
  const current = 'KUBELET_EXTRA_ARGS=--max-pods=9\n';
  const changes = await findManualChanges(silentContext(), edited(true, current), ['w1']);
  expect(changes).toContainEqual({ machine: 'w1', path: '/etc/default/kubelet', written: '', current });
});
