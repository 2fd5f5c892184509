// `life` expects no report from the tests' CSI driver. That proves something only if the driver can report.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { silentContext } from '../../../src/core/context.ts';
import { Rack } from '../../support/hosts/rack.ts';
import { methodsOf } from '../../support/san/node-plugin.ts';
import { until } from '../../support/wait.ts';

const VOLUME = 'data';
const rack = new Rack({ name: 'san-hosts', prefix: '10.93.78', controlPlanes: 1, workers: 1 });
const { volumes } = rack;
const reports: string[] = [];

async function sh(host: string, script: string): Promise<string> {
  return (await rack.console(host).exec(silentContext(), ['sh', '-c', script], { allowFailure: true })).stdout.trim();
}

/** As the host's kubelet would. */
async function call(host: string, method: 'NodeStageVolume' | 'NodeUnstageVolume'): Promise<void> {
  const boot = (await rack.bootOf(host)) ?? expect.fail(`${host} is off`);
  const methods = methodsOf({ boot, machine: rack.console(host), volumes, report: (text) => reports.push(text) });
  await methods[method]?.((field) => (field === 1 ? VOLUME : '/mnt'), Buffer.alloc(0));
}

beforeAll(async () => {
  await rack.prepare();
  for (const host of ['cp1', 'w1']) await rack.install(host);
  await volumes.create(VOLUME);
  await volumes.attach(VOLUME, 'cp1');
});
afterAll(() => rack.remove());

it('reports a volume that two running hosts have mounted', async () => {
  await call('cp1', 'NodeStageVolume');
  expect(reports).toEqual([]);
  await call('w1', 'NodeStageVolume');
  expect(reports).toEqual(['volume data is mounted on cp1 and w1']);
  await call('w1', 'NodeUnstageVolume');
});

it('loses unsynced data in a power cut, which is no planned stop', async () => {
  await sh('cp1', 'echo synced > /mnt/file && sync --file-system /mnt && echo unsynced >> /mnt/file');
  await rack.cutPower('cp1');
  await volumes.detach(VOLUME, 'cp1');
  await volumes.attach(VOLUME, 'w1');
  await call('w1', 'NodeStageVolume');
  expect(await sh('w1', 'cat /mnt/file')).toBe('synced');
  expect(await volumes.takeEarlyStops()).toEqual([]);
});

it('reports a planned stop with a volume still mounted', async () => {
  await sh('w1', 'systemd-run --on-active=1 --timer-property=AccuracySec=1 systemctl poweroff');
  await until('w1 is off', async () => !(await rack.isOn('w1')));
  expect(await volumes.takeEarlyStops()).toEqual(['w1 has stopped with volume data still mounted']);
});
