// Machines join, leave and are replaced.
import { expect } from 'vitest';
import { expectError } from '../../../support/checks/errors.ts';
import { untilStatus } from '../../../support/checks/health.ts';
import { CLUSTER_FILE, CONTROL_PLANES, onCluster, quorate, WORKERS } from '../../../support/cli.ts';
import { installHosts } from '../../../support/hosts/site.ts';
import { addMachines } from '../../../support/variant.ts';
import { expectBalancedOver, nodeNames, removeMachines, sshMachine } from '../../machines.ts';
import { editFile, type Step, status } from '../../step.ts';

const FIRST = [...CONTROL_PLANES, ...WORKERS];

export const worker: Step = {
  name: 'worker',
  title: 'a worker joins and leaves',
  run: async () => {
    await installHosts(['w3']);
    await editFile((document) => addMachines(document, [sshMachine('w3', 'c', 23)]));
    await onCluster('up', '--yes');
    expect(await nodeNames()).toEqual([...FIRST, 'w3']);
    await expectBalancedOver(CONTROL_PLANES, ['w3']);
    await removeMachines('w3');
    expect(await nodeNames()).toEqual(FIRST);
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
    await onCluster('machine', 'replace', holder, '--yes', '--confirm', holder);
    const { etcd } = await untilStatus({ quorum: { voters: 3, up: 3 } });
    expect(before.etcd.filter(({ id }) => !etcd.some((member) => member.id === id))).toMatchObject([{ name: holder }]);

    await onCluster('reset', 'w1', '--yes');
    expect(await nodeNames()).not.toContain('w1');
    await onCluster('up', '--yes');
    expect(await nodeNames()).toEqual(FIRST);
  },
};
