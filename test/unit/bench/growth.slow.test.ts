// The code of `make bench-growth` in this process: what it does for each machine is counted here, what that costs is
// measured there.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { parseOptions, VERBS } from '../../../bench/growth/options.ts';
import { perform } from '../../../bench/growth/perform.ts';
import { enterStage } from '../../../bench/growth/players.ts';
import { renderFactors, renderGrowth, violations } from '../../../bench/growth/report.ts';
import type { Act, Sized } from '../../../bench/growth/run.ts';
import { growthSpec, growthYaml } from '../../../bench/growth/spec.ts';
import { setStage } from '../../../bench/growth/stage.ts';
import askByArp from '../../../src/cluster/network/ask-by-arp.pl';
import { silentContext } from '../../../src/core/context.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import type { FakeDriver } from '../../helpers/fake-machines/driver.ts';
import { loopbackNetwork } from '../../helpers/system/loopback.ts';

const MACHINES = 40;

/** The same driver, and how many commands ran on machines at once. */
function counting(driver: FakeDriver) {
  let running = 0;
  let most = 0;
  const machine: FakeDriver['machine'] = (spec, wanted) => {
    const real = driver.machine(spec, wanted);
    const exec: typeof real.exec = async (...command) => {
      running += 1;
      most = Math.max(most, running);
      return real.exec(...command).finally(() => {
        running -= 1;
      });
    };
    return { ...real, exec };
  };
  return { driver: { ...driver, machine }, mostAtOnce: () => most };
}

describe(`${MACHINES} machines that are as they should be`, () => {
  let directory = '';
  let close = async () => {};

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'quorate-growth-'));
    vi.stubEnv('QUORATE_RUNTIME_DIR', directory);
    close = await setStage(growthSpec(MACHINES, loopbackNetwork()), directory);
  });

  afterAll(async () => {
    await close();
    vi.unstubAllEnvs();
    await rm(directory, { recursive: true, force: true });
  });

  it.each(VERBS)('%s finds nothing to do with up to four commands for each worker, many at once', async (verb) => {
    const { spec, driver } = await enterStage(silentContext(), directory, 0);
    const counted = counting(driver);
    await perform(verb, spec, counted.driver, directory);
    const workers = spec.machines.filter(({ role }) => role === 'worker');
    const commands = workers.map(({ name }) => driver.inside(spec, name).commands);
    // Only two machines of a subnet ask for the owners of addresses.
    expect(commands.flat().filter(({ argv }) => argv[2] === askByArp).length).toBeLessThanOrEqual(2);
    const counts = new Set(commands.map((own) => own.filter(({ argv }) => argv[2] !== askByArp).length));
    // Facts; and for a verdict on health, Services, their rules and the connections between nodes.
    expect([...counts]).toEqual([{ plan: 1, up: 4, status: 4 }[verb]]);
    expect(counted.mostAtOnce()).toBeGreaterThan(MACHINES / 2);
  });

  it('plan says what is not as it should be', async () => {
    const { spec, driver } = await enterStage(silentContext(), directory, 0);
    driver.inside(spec, 'worker2').failures.push({ operation: 'exec', code: 'MACHINE_UNREACHABLE' });
    await expect(perform('plan', spec, driver, directory)).rejects.toThrow(
      'plan found: worker2: exec on worker2 fails',
    );
  });
});

describe('the cluster.yaml that is read', () => {
  it('is right, with as many machines', () => {
    const { spec, warnings } = parseSpec(growthYaml(500));
    expect(spec.machines).toHaveLength(500);
    expect(warnings).toEqual([]);
  });
});

describe('the curve', () => {
  const act = (ms: number, peakBytes = 100e6): Act => ({ ms, peakBytes });
  const sized = (machines: number, ms: number, peakBytes?: number): Sized => {
    const acts = [act(ms, peakBytes), act(ms * 1.2, peakBytes), act(ms, peakBytes)];
    return { machines, acts: { read: acts, plan: acts, up: acts, status: acts } };
  };

  it('may have fixed costs, and grow with the machines', () => {
    expect(violations([sized(10, 500), sized(100, 900), sized(500, 2_000)])).toEqual([]);
  });

  it('may not bend upwards by more than half', () => {
    expect(violations([sized(10, 100), sized(500, 7_600)])[0]).toBe(
      'read cluster.yaml: time per machine grows by 1.52',
    );
  });

  it('may not take longer than 30 s or more than 200 MB', () => {
    expect(violations([sized(10, 1_000), sized(500, 26_000)])[0]).toBe(
      'read cluster.yaml takes over 30 s with 500 machines',
    );
    expect(violations([sized(10, 100), sized(500, 900, 201e6)])[1]).toBe('plan takes over 200 MB with 500 machines');
  });

  it('is a table with median and worst', () => {
    const sizes = [sized(10, 500), sized(100, 900)];
    expect(renderGrowth(sizes)).toContain('| 100 | 0.90 (1.08) | 0.90 (1.08) | 0.90 (1.08) | 0.90 (1.08) | 100 |');
    expect(renderFactors(sizes)).toContain('| plan | 0.18 | 4.4 |');
  });
});

describe('options of the bench', () => {
  it('are three sizes and three runs', () => {
    expect(parseOptions([])).toEqual({ sizes: [10, 100, 500], runs: 3, write: true });
  });

  it('refuse what is no number of machines', () => {
    expect(() => parseOptions(['--sizes', '10,many'])).toThrow('whole numbers');
    expect(() => parseOptions(['--sizes', '3'])).toThrow('4 or more');
  });
});
