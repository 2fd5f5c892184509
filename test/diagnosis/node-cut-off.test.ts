// A firewall on a machine: its node stays Ready, but other nodes do not reach it.

import { afterEach, expect, it } from 'vitest';
import type { Diagnosis } from '../../src/diagnosis/diagnose.ts';
import { expectHealthy, useSharedCluster } from '../support/checks/health.ts';
import { ADDRESSES, CLUSTER_FILE, mustOnMachine, onMachine, quorate } from '../support/cli.ts';
import { untilFailing, untilSituation } from '../support/faults/recover.ts';

useSharedCluster();

afterEach(async () => {
  for (const machine of ['w1', 'w2', 'cp1']) await onMachine(machine, 'nft delete table inet report');
  await expectHealthy();
});

const load = (machine: string, chain: string) =>
  mustOnMachine(machine, `echo 'table inet report { ${chain}; }' | nft -f -`);

it('that lets in SSH and ping only, as ufw does', async () => {
  await load(
    'w2',
    'chain input { type filter hook input priority filter; policy drop; ct state established,related accept; iifname "lo" accept; ip protocol icmp accept; tcp dport 22 accept; }',
  );
  expect(await untilFailing('kubelets')).toContain('port 10250 of w2 is unreachable');
  expect(await untilFailing('pod-network')).toContain('w2 is cut off from pods');
  expect((await untilSituation('node-cut-off')).command).toContain('machine exec w2');
});

it('that blocks the pod network between two workers only', async () => {
  await load(
    'w1',
    `chain input { type filter hook input priority filter; ip saddr ${ADDRESSES.w2} udp dport 8472 drop; }`,
  );
  expect(await untilFailing('pod-network')).toMatch(
    /^w1 and w2 do not reach each other's pods: UDP port 8472 is blocked/,
  );
  const { title, command } = await untilSituation('node-cut-off');
  expect(title).toContain('w1 and w2 are cut off from each other: on w1,');
  expect(command).toContain('machine exec w1 -- nft delete rule inet report input handle');
});

it('that forwards nothing, as Docker does', async () => {
  await load('w1', 'chain forward { type filter hook forward priority filter; policy drop; }');
  expect(await untilFailing('pod-network')).toContain('w1 is cut off from pods');
});

it('that drops large packets from one etcd member', async () => {
  await load(
    'cp1',
    `chain in { type filter hook input priority 0; ip saddr ${ADDRESSES.cp2} meta l4proto tcp meta length > 1000 drop; }`,
  );
  await untilSituation('node-cut-off', 'large packets are lost between cp1 and cp2');
  const { stdout } = await quorate(['diagnose', '-o', 'json', '-f', CLUSTER_FILE]);
  expect(stdout).not.toContain('replace');
  expect((JSON.parse(stdout) as Diagnosis).suspects).toMatchObject([
    { machine: 'cp1', differences: [{ undo: 'quorate machine exec cp1 -- nft delete table inet report' }] },
    { machine: 'cp2', differences: [], unchecked: [] },
  ]);
});
