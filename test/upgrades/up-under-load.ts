import { expect } from 'vitest';
import { expectControlPlanesRolledInTurn, print } from '../life/step.ts';
import { expectHealthy } from '../support/checks/health.ts';
import { mustRun } from '../support/cli.ts';
import { underLoad } from '../support/clients/load.ts';

/** One `up` changes each control plane in turn, loses no write to the API, and leaves nothing to do. */
export async function upUnderLoad(name: string, file: string): Promise<void> {
  await underLoad(name, async () => {
    const { stdout, stderr } = await mustRun(['up', '--yes', '-f', file]);
    print(`${stderr}\n${stdout}`);
  });
  await expectControlPlanesRolledInTurn();
  await expectHealthy(file);
  await mustRun(['plan', '--exit-code', '-f', file]);
  expect((await mustRun(['up', '--yes', '-f', file])).stdout).toContain('nothing to do');
}
