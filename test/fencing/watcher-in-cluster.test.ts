// The fence watcher and hosts over SSH that are not dead: it cuts only the right machine, and only when it must.
import { writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { afterEach, beforeAll, expect, it } from 'vitest';
import { HARDWARE_REPORT_PATH, LOCAL_VOLUMES_DIR } from '../../src/node/paths.ts';
import { LAUNCHER, mustRun, quorate, start } from '../support/cli.ts';
import { clusterFile, type Machine } from '../support/clusters.ts';
import { BMC_PASSWORD } from '../support/fencing/bmc.ts';
import { PASSWORD_FILE, type RackDevices, startRackDevices } from '../support/fencing/rack-devices.ts';
import { useSshHosts } from '../support/hosts/ssh-hosts.ts';
import { until } from '../support/wait.ts';

const FILE = clusterFile('e2e-fence');
const hosts = useSshHosts('fence-hosts', '10.93.42', { workers: 2, hanging: ['w1'], installedFor: 'e2e-fence' });
const { rack } = hosts;
let devices: RackDevices;
let watcher: ReturnType<typeof start> | undefined;
let log = '';

const attempt = (...args: readonly string[]) => quorate(['-f', FILE, ...args]);
const must = async (...args: readonly string[]) => (await mustRun(['-f', FILE, ...args])).stdout;
const onW1 = (script: string) => hosts.inside('w1', 'sh', '-ec', script);
const logs = (pattern: RegExp) => until(`the watcher logs ${pattern}`, async () => pattern.test(log));
const ofW1 = (path: string) => must('kubectl', 'get', 'node', 'w1', '-o', `jsonpath={${path}}`);

/** Only w1 has a device: the BMC of the host `bmcOf`. */
function configure(bmcOf: string, bootTime = '1m'): void {
  const machines = ({ name }: Machine) => ({
    ssh: { user: 'root', keyPath: hosts.keyPath },
    ...(name === 'w1' && { fencing: devices.settingsOf(bmcOf) }),
  });
  clusterFile('e2e-fence', { machines, fencing: { bootTime, unhealthy: { notReady: '1m' } } });
}

async function stopWatcher(): Promise<void> {
  watcher?.kill();
  await watcher;
}

async function startWatcher(): Promise<void> {
  await stopWatcher();
  log = '';
  watcher = start(['node', 'fence', '--watch', '-f', FILE]);
  watcher.all.on('data', (text) => {
    log += text;
    process.stdout.write(text);
  });
  await logs(/ Watching: /);
}

function untilCovered(): Promise<unknown> {
  const lease = ['get', 'lease', 'quorate-fence-watcher', '-n', 'kube-system', '-o', 'jsonpath={..annotations.*}'];
  const isCovered = async () => JSON.parse(await must('kubectl', ...lease)).nodes.includes('w1');
  return until('the watcher covers w1', isCovered, { everyMs: 2_000 });
}

const untilReady = () => must('kubectl', 'wait', 'node', '--all', '--for=condition=Ready', '--timeout=10m');

/** Returns what the devices have switched meanwhile. */
async function switchedDuring(work: () => Promise<unknown>): Promise<readonly string[]> {
  const before = devices.switched.length;
  await work();
  return devices.switched.slice(before);
}

beforeAll(async () => {
  devices = await startRackDevices(rack, ['w1', 'w2']);
  await writeFile(join(dirname(FILE), PASSWORD_FILE), BMC_PASSWORD, { mode: 0o600 });
  configure('w1');
  return () => devices.stop();
});
afterEach(stopWatcher);

it('builds the cluster', () => must('up', '--yes'));

it('never again uses a device that has switched another machine off, until a person says so', async () => {
  configure('w2');
  await startWatcher();
  await untilCovered();
  await onW1(`mkdir -p ${LOCAL_VOLUMES_DIR}; mount -t tmpfs -o ro none ${LOCAL_VOLUMES_DIR}`);
  await onW1('systemctl restart quorate-hardware-probe');
  await logs(/w1 FenceRefused: .* reports "off", but it runs commands/);
  await stopWatcher();
  await rack.switchOn('w2');
  await untilReady();
  await startWatcher();
  await logs(/w1 FenceRefused: .* is not used, because it has reported "off"/);
  await stopWatcher();
  const { stderr } = await attempt('node', 'fence', 'w1', '--yes');
  expect(devices.switched).toEqual(['w2 off by BMC']);
  expect(await ofW1('.spec.taints')).not.toContain('out-of-service');
  await onW1(`umount ${LOCAL_VOLUMES_DIR}; systemctl restart quorate-hardware-probe`);
  const [, command] = /after recabling run: quorate (.*)/.exec(stderr) ?? expect.fail(stderr);
  await execa('sh', ['-c', `"$0" -f "$1" ${command}`, LAUNCHER, FILE]);
  await startWatcher();
  await untilCovered();
});

it('gives a NotReady node its boot time, and then a clean reboot', async () => {
  configure('w1', '5h');
  const bootId = await ofW1('.status.nodeInfo.bootID');
  const switched = await switchedDuring(async () => {
    // The hosts would see the load of this one.
    await onW1('echo 0.00 0.00 0.00 1/100 1 > /run/idle; mount --bind /run/idle /proc/loadavg');
    await startWatcher();
    await untilCovered();
    await onW1('systemctl stop containerd');
    await logs(/w1 FenceRefused: it booted .* ago/);
    configure('w1', '3m');
    await logs(/w1 Rebooting: NotReady for /);
    await until('w1 has shut down', async () => !(await rack.isOn('w1')));
    await rack.switchOn('w1');
    await untilReady();
  });
  expect(switched).toEqual([]);
  expect(await ofW1('.status.nodeInfo.bootID')).not.toBe(bootId);
});

it('leaves a machine on whose disk is frozen for longer than diskStalled', async () => {
  configure('w1');
  await startWatcher();
  await untilCovered();
  const switched = await switchedDuring(async () => {
    await rack.disk('w1').freeze();
    const isLong = async () => {
      const { stdout } = await attempt('machine', 'exec', 'w1', '--', 'cat', HARDWARE_REPORT_PATH);
      return [...stdout.matchAll(/stalled_seconds\S* +(\d+)/g)].some(([, seconds]) => Number(seconds) >= 85);
    };
    await until('the freeze has lasted', isLong, { everyMs: 5_000 }).finally(() => rack.disk('w1').resume());
  });
  expect(switched).toEqual([]);
});

it('cuts the power of a machine whose disk hangs', async () => {
  configure('w1');
  await startWatcher();
  await untilCovered();
  const switched = await switchedDuring(async () => {
    await rack.disk('w1').hang();
    process.stdout.write(`${new Date().toISOString()} the disk of w1 hangs\n`);
    await logs(/w1 Unfenced: /);
  });
  expect(switched).toEqual(['w1 off by BMC', 'w1 on by BMC']);
});
