// Three control planes become five and three again, under a client's load. A worker leaves and joins.
import { expect, it } from 'vitest';
import { addressOf, CLUSTER_FILE, CONTROL_PLANES, mustOnMachine, mustRun, onCluster } from '../support/cli.ts';
import { untilStatus, useSharedCluster } from '../support/health.ts';
import { get, type List } from '../support/kubectl.ts';
import { countPromotions } from '../support/learners.ts';
import { underLoad } from '../support/load.ts';
import { addMachines, variant } from '../support/variant.ts';

useSharedCluster();

const nodes = async () =>
  (await get<List<{ metadata: { name: string } }>>('nodes')).items.map(({ metadata }) => metadata.name);

const five = await variant((document) =>
  addMachines(document, [
    { name: 'cp4', role: 'control-plane', address: addressOf(14), local: {} },
    { name: 'cp5', role: 'control-plane', address: addressOf(15), local: {} },
  ]),
);

it('three control planes become five, learners first', async () => {
  expect((await mustRun(['plan', '-f', five])).stdout).toContain('3 voters, 4 with cp4');
  const before = await countPromotions(CLUSTER_FILE, CONTROL_PLANES);
  await underLoad('scale-up', async () => void (await mustRun(['apply', '--yes', '-f', five])));
  await untilStatus({ quorum: { voters: 5, up: 5 } });
  expect(await countPromotions(five, [...CONTROL_PLANES, 'cp4'])).toBe(before + 2);
  expect(await mustOnMachine('cp1', 'cat /etc/haproxy/haproxy.cfg')).toContain('server cp5');
});

it('five with a dead one become three: the dead one goes first, and nothing of the two is left', async () => {
  await mustRun(['machine', 'kill', 'cp5', '--yes', '-f', five]);
  await underLoad('scale-down', async () => void (await onCluster('apply', '--yes')));
  await untilStatus({ quorum: { voters: 3, up: 3 } });
  expect(await nodes()).toEqual(['cp1', 'cp2', 'cp3', 'w1', 'w2']);
  const files = await mustOnMachine('cp1', 'cat /etc/haproxy/haproxy.cfg /etc/quorate/nftables/firewall.nft');
  expect(files).not.toContain(addressOf(14));
  expect(files).not.toContain(addressOf(15));
  expect((await mustRun(['up', '--yes', '-f', CLUSTER_FILE])).stdout).toContain('nothing to do');
});

it('reset takes a worker out and cleans it; the next up lets it join again', async () => {
  await onCluster('reset', 'w2', '--yes');
  expect(await nodes()).not.toContain('w2');
  await onCluster('up', '--yes');
  expect(await nodes()).toContain('w2');
});
