// The operator dies in the middle of a drill, once in each family of faults.
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, it } from 'vitest';
import { expectHealthy, useSharedCluster } from '../support/checks/health.ts';
import { CLUSTER_FILE, CONTROL_PLANES, mustOnMachine, mustRun, WORKERS } from '../support/cli.ts';
import { expectNothingLeft, killAndHeal, killOperator } from '../support/faults/killed-drill.ts';
import { until } from '../support/wait.ts';

useSharedCluster();

/** One scenario for each kind of fault that has anything to undo. heal.test.ts has api-server-down. */
const SCENARIOS: readonly (readonly [string, ...string[]])[] = [
  ['network-isolate-follower'],
  ['worker-power-off'],
  ['api-server-hang'],
  ['scheduler-leader-pause'],
  ['control-plane-hang'],
  ['control-plane-power-off'],
  ['worker-reboot'],
  ['network-isolate-leader'],
  ['network-loss'],
  ['vip-conflict'],
  ['haproxy-down'],
  ['etcd-disk-full'],
  ['etcd-follower-disk-slow'],
  ['etcd-data-lost'],
  ['api-server-certificate-expired'],
  ['keepalived-starved'],
  ['api-server-flood'],
  ['etcd-no-space', '--beyond-tolerance'],
];

describe('kill -9 of quorate in the middle of a fault, then quorate drill heal', () => {
  it.each(SCENARIOS)('%s', async (scenario, ...options) => {
    await killAndHeal(scenario, options);
  });
});

it('after kill -9 of quorate and of all machines, as by a reboot of this host, quorate drill heal brings everything back', async () => {
  await killOperator('api-server-down');
  await mustRun(['machine', 'kill', ...CONTROL_PLANES, ...WORKERS, '--yes', '-f', CLUSTER_FILE]);
  await mustRun(['drill', 'heal', '-f', CLUSTER_FILE]);
  await expectHealthy();
  await expectNothingLeft();
});

/** The kubelet has 70 s to end applications and critical pods; then the machine goes down. */
const GONE_BY_MS = 80_000;

describe('quorate ends while a machine is on its way down', () => {
  it.each(['SIGKILL', 'SIGINT'] as const)('%s: once it is healed the machine runs, and goes on to', async (signal) => {
    await killOperator('worker-reboot', [], { phase: 'injecting', signal });
    await mustRun(['drill', 'heal', '-f', CLUSTER_FILE]);
    await sleep(GONE_BY_MS);
    await expectHealthy();
    await expectNothingLeft();
  });
});

describe('kill -9 of quorate, and nobody comes back', () => {
  it('a machine that is cut off heals itself', async () => {
    await killOperator('network-isolate-follower');
    // 12 s of fault, three minutes of grace.
    await until('the machine has healed itself', async () => {
      await expectNothingLeft();
      return true;
    });
    await expectHealthy();
    await mustRun(['drill', 'heal', '-f', CLUSTER_FILE]);
  });

  it('a machine that is rebooted meanwhile has its manifest back', async () => {
    await killOperator('api-server-down');
    const hit = 'test -e /etc/kubernetes/manifests/kube-apiserver.yaml || echo hit';
    const states = await Promise.all(CONTROL_PLANES.map((name) => mustOnMachine(name, hit)));
    const machine = CONTROL_PLANES[states.findIndex((state) => state.includes('hit'))] ?? 'none';
    await mustRun(['machine', 'stop', machine, '--yes', '-f', CLUSTER_FILE]);
    await mustRun(['machine', 'start', machine, '-f', CLUSTER_FILE]);
    // The timer starts again after a boot.
    await until('the machine has healed itself', async () => {
      await expectNothingLeft();
      return true;
    });
    await expectHealthy();
    await mustRun(['drill', 'heal', '-f', CLUSTER_FILE]);
  });
});
