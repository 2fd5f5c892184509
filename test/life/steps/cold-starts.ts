// All hosts are off. The webhook's pods must return before any other application can.
import { expect } from 'vitest';
import type { PowerReport } from '../../../src/cli/commands/machine/power.ts';
import { expectHealthy } from '../../support/checks/health.ts';
import { CONTROL_PLANES, json } from '../../support/cli.ts';
import { rack } from '../../support/hosts/site.ts';
import { kubectl } from '../../support/kubectl.ts';
import { until } from '../../support/wait.ts';
import { expectCleanShutdown } from '../applications/postgres.ts';
import { print, type Step, type StepContext, secondsSince } from '../step.ts';

async function startAll({ api, checkNow }: StepContext): Promise<void> {
  const bootMs = Date.now();
  await rack.switchOn(...CONTROL_PLANES);
  await api.untilWritten();
  print(`the API takes writes ${secondsSince(bootMs)} after the power returned`);
  await expectHealthy();
  print(`the cluster is healthy after ${secondsSince(bootMs)}`);
  await checkNow();
}

export const shutdown: Step = {
  name: 'shutdown',
  title: 'the cluster shuts down, and returns without a command',
  isOutage: true,
  run: async (context) => {
    const stopMs = Date.now();
    const report = await json<PowerReport>('machine', 'stop', '--yes', '--timeout', '10m');
    for (const name of CONTROL_PLANES) await until(`${name} is off`, async () => !(await rack.isOn(name)));
    print(`all hosts are off after ${secondsSince(stopMs)}`);
    expect.soft(report).toMatchObject({ backup: expect.any(String), startBefore: expect.any(String) });
    expect.soft(JSON.stringify(report)).not.toContain('the remaining applications');
    await startAll(context);
    await expectCleanShutdown(stopMs);
    const failed = ['-l', 'name=cilium-operator', '--field-selector', 'status.phase=Failed', '-o', 'name'];
    expect.soft(await kubectl(['get', 'pods', '-n', 'kube-system', ...failed]), 'failed operator pods').toBe('');
  },
};

export const blackout: Step = {
  name: 'blackout',
  title: 'all hosts lose power and their unsynced data, and return without a command',
  isOutage: true,
  run: async (context) => {
    await rack.cutPower(...CONTROL_PLANES);
    await startAll(context);
  },
};
