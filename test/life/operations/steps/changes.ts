// Planned work on the machines that are there.
import { expect, onTestFinished } from 'vitest';
import { expectHealthy, untilStatus } from '../../../support/checks/health.ts';
import {
  ADDRESSES,
  CLUSTER_FILE,
  CONTROL_PLANES,
  json,
  mustOnMachine,
  onCluster,
  onMachine,
  quorate,
} from '../../../support/cli.ts';
import { rack } from '../../../support/hosts/site.ts';
import { putWebPodsOnW1, readyPods } from '../../applications/postgres.ts';
import { bootId, editFile, expectControlPlanesRolledInTurn, type Step, status } from '../../step.ts';

export const drain: Step = {
  name: 'drain',
  title: 'pods move as their budget allows, and the node stays cordoned',
  run: async () => {
    await putWebPodsOnW1();
    await onCluster('node', 'drain', 'w1', '--yes');
    expect((await readyPods('web')).map(({ spec }) => spec?.nodeName)).toEqual(['w2', 'w2']);
    const { nodes } = await json<{ nodes: readonly { name: string }[] }>('node', 'list');
    expect(nodes.find(({ name }) => name === 'w1')).toMatchObject({ cordoned: true, cordonedBy: 'owner' });
    await onCluster('node', 'uncordon', 'w1');
  },
};

export const setting: Step = {
  name: 'setting',
  title: 'a flag reaches one API server after the other',
  run: async () => {
    await editFile((document) => document.setIn(['spec', 'apiServer', 'extraArgs', 'event-ttl'], '2h'));
    await onCluster('up', '--yes');
    await expectControlPlanesRolledInTurn();
    for (const name of CONTROL_PLANES)
      expect(await mustOnMachine(name, 'ps -C kube-apiserver -o args= -ww'), name).toContain('--event-ttl=2h');
  },
};

const attemptReboot = (machine: string) => quorate(['machine', 'reboot', machine, '--yes', '-f', CLUSTER_FILE]);

/** The quorum stands, but only the leader reaches both followers. */
async function expectRefusedWithFollowersApart(leader: string): Promise<void> {
  const [one = 'cp1', other = 'cp1'] = CONTROL_PLANES.filter((name) => name !== leader);
  const drops = ['sport', 'dport'].map((port) => `ip saddr ${ADDRESSES[other]} tcp ${port} 2380 drop;`).join(' ');
  const mend = async () => void (await onMachine(one, 'nft delete table ip apart'));
  onTestFinished(mend);
  await mustOnMachine(one, `nft 'table ip apart { chain input { type filter hook input priority -9; ${drops} }; }'`);
  const risk = `the loss of ${leader} stops writes`;
  const { stdout } = await quorate(['status', '-f', CLUSTER_FILE]);
  expect(stdout).toContain('survives no failure');
  expect(stdout).toContain(risk);
  const { stderr } = await attemptReboot(leader);
  expect(stderr).toContain('ETCD_QUORUM_AT_RISK');
  expect(stderr).toContain(risk);
  await mend();
}

export const reboot: Step = {
  name: 'reboot-leader',
  title: "it is refused while the quorum needs the machine, and then takes etcd's leader and the database's worker",
  run: async () => {
    const leader = (await status()).etcd.find(({ role }) => role === 'leader')?.name ?? '';
    const before = [await bootId(leader), await bootId('w2')];
    await expectRefusedWithFollowersApart(leader);
    await expectHealthy();
    expect(await bootId(leader)).toBe(before[0]);
    const rebooting = onCluster('machine', 'reboot', leader, 'w2', '--yes');
    await Promise.all([rebooting, rack.asFirmware(rebooting, [leader, 'w2'])]);
    for (const node of [leader, 'w2']) expect(before, node).not.toContain(await bootId(node));
    const { machines } = await untilStatus({ quorum: { voters: 3, up: 3 } });
    expect(machines.filter(({ schedulable }) => !schedulable)).toEqual([]);
  },
};
