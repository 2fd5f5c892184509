import { describe, expect, it } from 'vitest';
import { powerMachines } from '../../../../src/cli/commands/machine/power.ts';
import type { MachineProvider } from '../../../../src/machines/machine.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

useDirectory('QUORATE_RUNTIME_DIR');

describe('machine start', () => {
  it('starts the others when one fails, and then says which', async () => {
    const spec = makeSpec();
    const driver = createFakeDriver({ power: 'stopped' });
    const [first, ...others] = spec.machines;
    driver.inside(spec, first?.name ?? '').failures.push({ operation: 'start', code: 'MACHINE_FAILED' });
    let fail = () => {};
    const hasFailed = new Promise<void>((resolve) => {
      fail = resolve;
    });
    // The others are still starting when the first one fails.
    const start: MachineProvider['start'] = async (ctx, cluster, machine) => {
      if (machine.name === first?.name) return driver.provider.start(ctx, cluster, machine).finally(fail);
      await hasFailed;
      await driver.provider.start(ctx, cluster, machine);
    };
    const slow = { ...driver, provider: { ...driver.provider, start } };
    const options = { drivers: () => slow, confirm: () => expect.fail('nothing is at stake') };
    await expect(powerMachines(recordingContext(), spec, 'start', [], options)).rejects.toMatchObject({
      code: 'MACHINE_FAILED',
      message: expect.stringContaining(first?.name ?? 'a name'),
    });
    const powers = spec.machines.map(({ name }) => driver.inside(spec, name).power);
    expect(powers).toEqual(['stopped', ...others.map(() => 'running')]);
  });
});
