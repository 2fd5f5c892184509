import { join } from 'node:path';
import { expect, it } from 'vitest';
import { showKey } from '../../../src/backup/backup-key.ts';
import { backupKeySteps } from '../../../src/change/backups/backup-key.ts';
import { openFleet } from '../../../src/change/open/open-fleet.ts';
import type { Toolbox } from '../../../src/change/plan/toolbox.ts';
import { recordingContext } from '../../helpers/context.ts';
import { createFakeDriver } from '../../helpers/fake-machines/driver.ts';
import { absentCluster } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { useDirectory } from '../../helpers/system/directory.ts';

const dir = useDirectory('QUORATE_STATE_DIR');

it.each([
  [false, /^age1/, 'demo.agekey'],
  [true, /^MHYw/, 'demo.pem'],
])('a new cluster with fips: %s gets a key of its seal', async (fips, recipient, file) => {
  const [ctx, driver, spec] = [recordingContext(), createFakeDriver(), { ...makeSpec({ workers: 0 }), fips }];
  for (const machine of spec.machines) {
    await driver.provider?.create(ctx, spec, machine);
    await driver.provider?.start(ctx, spec, machine);
  }
  const options = { drivers: () => driver };
  const tools = { fleet: openFleet(ctx, spec, options) } as Toolbox;
  for (const step of backupKeySteps(spec, absentCluster(spec))) await step.run(ctx, tools);
  expect(await showKey(ctx, spec, options)).toMatchObject({
    recipients: [{ recipient: expect.stringMatching(recipient), isHere: true }],
    identityPath: join(dir, 'keys', file),
  });
  expect((await showKey(ctx, { ...spec, fips: !fips }, options)).recipients).toEqual([]);
});
