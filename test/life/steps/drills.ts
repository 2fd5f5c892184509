// Step 5 of the production guide. A verdict also judges this host's speed, so it is only printed.
import { cpus } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { PLAIN_THEME } from '../../../src/core/terminal/theme.ts';
import type { ScenarioReport } from '../../../src/drills/judging/report-model.ts';
import { renderDrillReport } from '../../../src/drills/report/terminal.ts';
import { expectHealthy } from '../../support/checks/health.ts';
import { CLUSTER_FILE, CONTROL_PLANES } from '../../support/cli.ts';
import { verdictOf } from '../../support/faults/drill-report.ts';
import { asFirmware } from '../../support/hosts/firmware.ts';
import { bootIfOff } from '../../support/hosts/site.ts';
import { moveDatabaseTo } from '../applications/database.ts';
import { print, type Step, status } from '../step.ts';

const SCENARIOS = ['api-server-kill', 'control-plane-power-off'];
const SAMPLE_MS = 30_000;

async function printIdleCpu(): Promise<void> {
  const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0);
  const before = idleMs();
  await sleep(SAMPLE_MS);
  const share = (idleMs() - before) / SAMPLE_MS / cpus().length;
  print(`before the drills, ${Math.round(share * 100)} % of ${cpus().length} cores are idle`);
}

/** Returns the scenarios that got as far as counting their writes after a fault. */
async function drill(...args: readonly string[]): Promise<readonly string[]> {
  const running = verdictOf('drill', 'run', ...args, '--yes', '-f', CLUSTER_FILE);
  const [report] = await Promise.all([running, asFirmware(running, () => CONTROL_PLANES.map(bootIfOff))]);
  for (const line of renderDrillReport(report, PLAIN_THEME).split('\n')) print(line);
  const checks = report.scenarios.flatMap((scenario) => scenario.checks);
  expect.soft(checks.filter(({ verdict }) => verdict === 'fail')).toEqual([]);
  expect.soft(report.lost).toBe(0);
  return report.scenarios.filter(hasCountedWrites).map(({ scenario }) => scenario);
}

function hasCountedWrites({ runs, checks }: ScenarioReport): boolean {
  const isInjected = runs[0]?.faults[0]?.injectedMs !== undefined;
  return isInjected && checks.some(({ check, verdict }) => check === 'lost-writes' && verdict !== 'unknown');
}

export const drills: Step = {
  name: 'drills',
  title: "the guide's two drills lose no write",
  isOutage: true,
  run: async ({ api }) => {
    // The second drill cuts the power of that host.
    await moveDatabaseTo((await status()).endpoint.vipHolders[0] ?? expect.fail('no host has the virtual IP'));
    // The drills have clients of their own.
    await api.stop();
    await printIdleCpu();
    const finished = await drill(...SCENARIOS);
    for (const scenario of SCENARIOS.filter((name) => !finished.includes(name))) {
      print(`${scenario} has not finished, so it runs again with --light-probes`);
      await expectHealthy();
      expect.soft(await drill(scenario, '--light-probes')).toEqual([scenario]);
    }
    await api.start('drilled');
  },
};
