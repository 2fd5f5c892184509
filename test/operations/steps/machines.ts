// Machines join, leave and are replaced.
import { expect } from 'vitest';
import { NODE_BALANCER_SOCKET } from '../../../src/node/paths.ts';
import { editFile, type Step, status } from '../../life/step.ts';
import {
  addressOf,
  CLUSTER_FILE,
  CONTROL_PLANES,
  mustOnMachine,
  onCluster,
  quorate,
  WORKERS,
} from '../../support/cli.ts';
import { expectError } from '../../support/errors.ts';
import { untilStatus } from '../../support/health.ts';
import { kubectl } from '../../support/kubectl.ts';
import { countPromotions } from '../../support/learners.ts';
import { installHosts, rack } from '../../support/site.ts';
import { addMachines } from '../../support/variant.ts';

const FIRST = [...CONTROL_PLANES, ...WORKERS];
const FIVE = [...CONTROL_PLANES, 'cp4', 'cp5'];
const ADDED = [
  { name: 'cp4', role: 'control-plane', zone: 'a', address: addressOf(14), ssh: { host: addressOf(14) } },
  { name: 'cp5', role: 'control-plane', zone: 'b', address: addressOf(15), ssh: { host: addressOf(15) } },
];
const W3 = { name: 'w3', role: 'worker', zone: 'c', address: addressOf(23), ssh: { host: addressOf(23) } };

const nodes = async () => (await kubectl(['get', 'nodes', '-o', 'jsonpath={.items[*].metadata.name}'])).split(' ');

/** Asks each running HAProxy, and not its file. */
async function expectBalancedOver(planes: readonly string[], machines: readonly string[]): Promise<void> {
  for (const name of machines) {
    const stats = await mustOnMachine(name, `echo 'show stat' | socat stdio ${NODE_BALANCER_SOCKET}`);
    expect(stats.match(/(?<=^kube-apiserver,)cp\d/gm)?.sort(), `the load balancer on ${name}`).toEqual(planes);
  }
}

export const machines: Step = {
  name: 'machines',
  title: 'two control planes join, learners first, and leave again although one is dead',
  run: async () => {
    await installHosts(ADDED.map(({ name }) => name));
    await editFile((document) => addMachines(document, ADDED));
    expect(await onCluster('plan')).toContain('3 voters, 4 with cp4');
    const promotions = await countPromotions(CLUSTER_FILE, CONTROL_PLANES);
    await onCluster('up', '--yes');
    await untilStatus({ quorum: { voters: 5, up: 5 } });
    expect(await countPromotions(CLUSTER_FILE, [...CONTROL_PLANES, 'cp4'])).toBe(promotions + 2);
    await expectBalancedOver(FIVE, await nodes());
    expect(await mustOnMachine('cp1', 'cat /etc/haproxy/haproxy.cfg')).toContain('server cp5');

    await rack.cutPower('cp5');
    await editFile((document) => ADDED.map(() => document.deleteIn(['spec', 'machines', FIRST.length])));
    await onCluster('up', '--yes');
    await untilStatus({ quorum: { voters: 3, up: 3 } });
    expect(await nodes()).toEqual(FIRST);
    await expectBalancedOver(CONTROL_PLANES, FIRST);
    const files = await mustOnMachine('cp1', 'cat /etc/haproxy/haproxy.cfg /etc/quorate/nftables/firewall.nft');
    for (const { address } of ADDED) expect(files).not.toContain(address);
    await rack.destroy(...ADDED.map(({ name }) => name));
  },
};

/** Apart from the control planes, because two cores do not carry eight hosts. */
export const worker: Step = {
  name: 'worker',
  title: 'a worker joins and leaves',
  run: async () => {
    await installHosts([W3.name]);
    await editFile((document) => addMachines(document, [W3]));
    await onCluster('up', '--yes');
    expect(await nodes()).toEqual([...FIRST, W3.name]);
    await expectBalancedOver(CONTROL_PLANES, [W3.name]);

    await editFile((document) => document.deleteIn(['spec', 'machines', FIRST.length]));
    await onCluster('up', '--yes');
    expect(await nodes()).toEqual(FIRST);
    expect(await mustOnMachine('cp1', 'cat /etc/quorate/nftables/firewall.nft')).not.toContain(W3.address);
    await rack.destroy(W3.name);
  },
};

export const replace: Step = {
  name: 'replace-holder',
  title:
    'the holder of the virtual IP loses its disk and is reinstalled and replaced, and a worker is reset and joins again',
  isOutage: true,
  run: async () => {
    const before = await status();
    const [holder = ''] = before.endpoint.vipHolders;
    await installHosts([holder]);
    const refused = await quorate(['up', '--yes', '-f', CLUSTER_FILE]);
    expectError(refused, 'ETCD_MEMBER_LOST', 6);
    expect(refused.stderr).toContain(`quorate etcd member replace ${holder}`);
    await onCluster('machine', 'replace', holder, '--yes');
    const { etcd } = await untilStatus({ quorum: { voters: 3, up: 3 } });
    expect(before.etcd.filter(({ id }) => !etcd.some((member) => member.id === id))).toMatchObject([{ name: holder }]);

    await onCluster('reset', 'w1', '--yes');
    expect(await nodes()).not.toContain('w1');
    await onCluster('up', '--yes');
    expect(await nodes()).toEqual(FIRST);
  },
};
