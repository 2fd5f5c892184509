// The operator's process dies in every phase; the same command goes on each time, and the cluster ends as if nothing
// had happened.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { expectHealthy } from '../support/checks/health.ts';
import { traces } from '../support/checks/host-state.ts';
import { mustRun } from '../support/cli.ts';
import { clusterFile } from '../support/clusters.ts';
import { interrupt, type Place } from '../support/faults/interrupt.ts';

const NAME = 'kill';
const FILE = clusterFile('kill');
const UP = ['up', '--yes', '-f', FILE];

/** The phases of a new cluster. Those of a running one are interrupted in test/upgrades. */
const PLACES: readonly Place[] = [
  { phase: 'prepare-host', steps: 0 },
  { phase: 'start-machines', steps: 1 },
  { phase: 'prepare-machines', steps: 2 },
  { phase: 'start-control-plane', steps: 1 },
  { phase: 'form-cluster', steps: 1 },
  { phase: 'form-cluster', steps: 3 },
];

const down = () => mustRun(['down', '--yes', '-f', FILE]);
beforeAll(down);
afterAll(down);

describe('a run that is ended', () => {
  for (const place of PLACES) {
    it(`by kill -9 in ${place.phase} after ${place.steps} steps leaves work for the same command`, async () => {
      const run = await interrupt(UP, place);
      expect(run.signal, run.output).toBe('SIGKILL');
    });
  }

  it('by Ctrl-C stops in order, with exit code 130', async () => {
    const run = await interrupt(UP, { phase: 'form-cluster' }, 'SIGINT');
    expect(run.exitCode, run.output).toBe(130);
    expect(run.output).toContain('ABORTED');
  });

  it('goes on with the same command and ends with a healthy cluster', async () => {
    await mustRun(UP);
    expect((await mustRun(UP)).stdout).toContain('nothing to do');
    await expectHealthy(FILE);
  });
});

describe('down', () => {
  it('that is killed is finished by the next one, and nothing is left', async () => {
    const run = await interrupt(['down', '--yes', '-f', FILE], { commands: 3 });
    expect(run.signal, run.output).toBe('SIGKILL');
    await down();
    expect(await traces(NAME)).toEqual([]);
  });
});
