// DHCP gives a machine another address.
import { describe, expect, it, onTestFailed } from 'vitest';
import { expectHealthy, useSharedCluster } from '../../support/checks/health.ts';
import { ADDRESSES, addressOf, CLUSTER_FILE, mustOnMachine, mustRun, quorate } from '../../support/cli.ts';
import { untilSituation } from '../../support/faults/recover.ts';
import { kubectl } from '../../support/kubectl.ts';
import { variant } from '../../support/variant.ts';

useSharedCluster();

const NEW = addressOf(77);

const MACHINES = ['cp1', 'cp2', 'cp3', 'w1', 'w2'] as const;

describe.each(['w1', 'cp2'] as const)('%s has another address', (name) => {
  it('diagnose and plan name the same way back, and it works', async () => {
    // `up` cannot repair this, so the next file builds a new cluster.
    onTestFailed(async () => void (await mustRun(['down', '--yes', '-f', CLUSTER_FILE])));
    await mustOnMachine(
      name,
      `sysctl -qw net.ipv4.conf.host0.promote_secondaries=1
ip address add ${NEW}/24 dev host0
ip address delete ${ADDRESSES[name]}/24 dev host0`,
    );
    const way = 'into cluster.yaml, then: quorate up';
    expect((await untilSituation('address-changed', `${name} has lost its address`)).does).toContain(way);
    const plan = await quorate(['plan', '-f', CLUSTER_FILE]);
    expect(plan.stdout).toContain(`write ${NEW} ${way}`);
    expect(plan.stdout).not.toContain('nothing to change');

    // A local machine without an address takes the first free one, so all are written.
    const edited = await variant((document) => {
      for (const [index, machine] of MACHINES.entries())
        document.setIn(['spec', 'machines', index, 'address'], machine === name ? NEW : ADDRESSES[machine]);
    });
    await mustRun(['up', '--yes', '-f', edited]);
    await expectHealthy(edited);
    expect(await kubectl(['get', 'node', name, '-o', 'jsonpath={.status.addresses[0].address}'])).toBe(NEW);
    await mustRun(['machine', 'replace', name, '--yes', '-f', CLUSTER_FILE]);
  });
});
