// Planned shutdowns: of the whole cluster, and of one host without quorate.
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import type { PowerReport } from '../../../../src/cli/commands/machine/power.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { expectHealthy } from '../../../support/checks/health.ts';
import { json, onCluster } from '../../../support/cli.ts';
import { rack } from '../../../support/hosts/site.ts';
import { until } from '../../../support/wait.ts';
import { expectAlert } from '../../alerts.ts';
import { expectCleanShutdown, readyPods, untilReadyOn } from '../../applications/postgres.ts';
import { print, type Step, secondsSince } from '../../step.ts';

const HOSTS = ['cp1', 'cp2', 'cp3', 'w1', 'w2'];
const LATE_MS = 120_000;
const SLOWLY = { everyMs: 2_000 };
const RARELY = { everyMs: 5_000 };
const ctx = silentContext();

async function untilOff(name: string): Promise<void> {
  const isOff = async (): Promise<true | undefined> => {
    const result = await rack
      .console(name)
      .exec(ctx, ['true'])
      .catch(() => undefined);
    return result === undefined || undefined;
  };
  await until(`${name} is off`, isOff, SLOWLY);
}

/** A host's supervisor ends a moment after its init. */
async function switchOn(...names: readonly string[]): Promise<void> {
  await Promise.all(names.map((name) => until(`${name} boots`, () => rack.switchOn(name).then(() => true), RARELY)));
}

async function expectCrowdingReported(): Promise<void> {
  const isPrinted = async () => /default\/web.*quorate up --rebalance/.test(await onCluster('status')) || undefined;
  // Soft, so that the step still shows whether the command works.
  expect.soft(await until('status prints the command', isPrinted, RARELY).catch(String)).toBe(true);
  expect.soft(await expectAlert({ alertname: 'ReplicasOnOneNode', deployment: 'web' }).catch(String)).toBeUndefined();
}

export const shutdown: Step = {
  name: 'shutdown-late',
  title: 'the cluster shuts down, and a worker and a control plane return two minutes late',
  isOutage: true,
  run: async ({ api }) => {
    const stopMs = Date.now();
    const report = await json<PowerReport>('machine', 'stop', '--yes', '--timeout', '10m');
    await Promise.all(HOSTS.map(untilOff));
    print(`all hosts are off after ${secondsSince(stopMs)}`);
    expect.soft(report).toMatchObject({ backup: expect.any(String), startBefore: expect.any(String) });
    expect.soft(JSON.stringify(report)).not.toContain('the remaining applications');

    const bootMs = Date.now();
    await switchOn('w1', 'cp2', 'cp3');
    await api.untilWritten();
    await untilReadyOn('web', ['w1', 'w1']);
    print(`the web pods serve ${secondsSince(bootMs)} after the power returned`);
    await sleep(Math.max(0, bootMs + LATE_MS - Date.now()));
    await switchOn('cp1', 'w2');
    await expectCleanShutdown(bootMs);
    await expectHealthy();

    await expectCrowdingReported();
    await onCluster('up', '--rebalance', '--yes');
    expect((await readyPods('web')).map(({ spec }) => spec?.nodeName).sort()).toEqual(['w1', 'w2']);
  },
};

export const poweroff: Step = {
  name: 'poweroff',
  title: "a plain poweroff of the database's worker lets PostgreSQL shut down",
  run: async () => {
    const { stdout: locks } = await rack.console('w2').exec(ctx, ['systemd-inhibit', '--list']);
    expect(locks).toContain('kubelet');
    const stopMs = Date.now();
    await rack.console('w2').exec(ctx, ['poweroff'], { allowFailure: true });
    await untilOff('w2');
    print(`w2 is off after ${secondsSince(stopMs)}`);
    const bootMs = Date.now();
    await switchOn('w2');
    await expectCleanShutdown(bootMs);
  },
};
