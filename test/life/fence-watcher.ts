// Runs the fence watcher for a while, on a host of the rack outside the cluster.
import { readFile } from 'node:fs/promises';
import { type FenceWatcher, fenceWatcherIn } from '../../src/cluster/fencing/fence-watcher.ts';
import type { ObjectOf } from '../../src/cluster/kube/kinds.ts';
import { CLUSTER_FILE, SITE } from '../support/cli.ts';
import type { DeviceOptions, RackDevices } from '../support/fencing/rack-devices.ts';
import { installManagementHost, WatcherUnit } from '../support/hosts/management-host.ts';
import { rack } from '../support/hosts/site.ts';
import { get, kubectl } from '../support/kubectl.ts';
import { withFenceDevices } from './fence-devices.ts';
import { print } from './step.ts';

const MANAGEMENT_HOST = 'w3';
let isInstalled = false;

export async function readCover(): Promise<FenceWatcher | undefined> {
  const lease = get<ObjectOf<'Lease'>>('-n', 'kube-system', 'lease/quorate-fence-watcher');
  const found = await lease.then(
    (one) => fenceWatcherIn([one]),
    () => undefined,
  );
  return found?.state === 'alive' ? found : undefined;
}

export function untilCovered(watcher: WatcherUnit, nodes: readonly string[], problems = 0): Promise<void> {
  return watcher.until(`the watcher covers ${nodes}`, async () => {
    const cover = await readCover();
    return cover?.nodes.join() === nodes.join() && cover.problems.length === problems;
  });
}

export async function withWatcher(
  names: readonly string[],
  options: DeviceOptions,
  work: (watcher: WatcherUnit, devices: RackDevices) => Promise<void>,
): Promise<void> {
  // Another step may have used and destroyed the host.
  if (!isInstalled || !(await rack.isOn(MANAGEMENT_HOST)))
    await installManagementHost(rack, MANAGEMENT_HOST, `${SITE}/home/quorate`, `${SITE}/key`);
  isInstalled = true;
  // Restarts of earlier runs would count against the limit for one day.
  await kubectl([
    '-n',
    'kube-system',
    'delete',
    '--ignore-not-found',
    'configmap/quorate-fencing',
    'lease/quorate-fence-watcher',
  ]);
  const watch = async (devices: RackDevices) => {
    const watcher = new WatcherUnit(rack.console(MANAGEMENT_HOST), print);
    await watcher.start(await readFile(CLUSTER_FILE, 'utf8'));
    try {
      await watcher.logs(/ Watching: /);
      await work(watcher, devices);
      print(`the watcher uses ${await watcher.residentMiB()} MiB`);
    } finally {
      await watcher.stop();
    }
  };
  await withFenceDevices(names, watch, options);
}
