// DHCP gives a machine another address.
import { describe, expect, it } from 'vitest';
import { ADDRESSES, addressOf, CLUSTER_FILE, mustOnMachine, mustRun, quorate } from '../support/cli.ts';
import { expectHealthy, useSharedCluster } from '../support/health.ts';
import { kubectl } from '../support/kubectl.ts';
import { untilSituation } from '../support/recover.ts';
import { variant } from '../support/variant.ts';

useSharedCluster();

const NEW = addressOf(77);

describe.each([
  ['w1', 3],
  ['cp2', 1],
] as const)('%s has another address', (name, index) => {
  it('recover and plan name the same way back, and it works', async () => {
    await mustOnMachine(
      name,
      `sysctl -qw net.ipv4.conf.host0.promote_secondaries=1
ip address add ${NEW}/24 dev host0
ip address delete ${ADDRESSES[name]}/24 dev host0`,
    );
    const way = `into cluster.yaml, then: quorate machine replace ${name}`;
    expect((await untilSituation('address-changed', `${name} has lost its address`)).does).toContain(way);
    const plan = await quorate(['plan', '-f', CLUSTER_FILE]);
    expect(plan.stdout).toContain(`write ${NEW} ${way}`);
    expect(plan.stdout).not.toContain('nothing to change');

    const edited = await variant((document) => document.setIn(['spec', 'machines', index, 'address'], NEW));
    expect((await quorate(['up', '--yes', '-f', edited])).stderr).toContain(`quorate machine replace ${name}`);
    await mustRun(['machine', 'replace', name, '--yes', '-f', edited]);
    await expectHealthy(edited);
    expect(await kubectl(['get', 'node', name, '-o', 'jsonpath={.status.addresses[0].address}'])).toBe(NEW);
    await mustRun(['machine', 'replace', name, '--yes', '-f', CLUSTER_FILE]);
  });
});
