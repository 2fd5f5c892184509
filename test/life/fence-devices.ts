// Gives machines of the cluster fence devices for a while.
import { readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { CLUSTER_FILE } from '../support/cli.ts';
import { BMC_PASSWORD } from '../support/fencing/bmc.ts';
import {
  type DeviceOptions,
  PASSWORD_FILE,
  type RackDevices,
  startRackDevices,
} from '../support/fencing/rack-devices.ts';
import { giveToOperator } from '../support/hosts/operator.ts';
import { rack } from '../support/hosts/site.ts';
import { editFile } from './step.ts';

/** Afterwards, cluster.yaml is as it was before. */
export async function withFenceDevices(
  names: readonly string[],
  work: (devices: RackDevices) => Promise<void>,
  options: DeviceOptions = {},
): Promise<void> {
  const before = await readFile(CLUSTER_FILE, 'utf8');
  const password = join(dirname(CLUSTER_FILE), PASSWORD_FILE);
  const devices = await startRackDevices(rack, names, options);
  try {
    await writeFile(password, BMC_PASSWORD, { mode: 0o600 });
    await giveToOperator(password);
    await editFile((document) => {
      const machines: readonly { readonly name: string }[] = document.toJS().spec.machines;
      for (const [index, { name }] of machines.entries())
        if (names.includes(name))
          document.setIn(['spec', 'machines', index, 'fencing'], document.createNode(devices.settingsOf(name)));
    });
    await work(devices);
  } finally {
    await writeFile(CLUSTER_FILE, before);
    await rm(password, { force: true });
    await devices.stop();
  }
}
