// Runs the probe in a directory, with shell functions in place of the programs that meet the fault.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { inspectMachine } from '../../../../src/cluster/machines/machine-facts.ts';
import { silentContext } from '../../../../src/core/context.ts';
import type { Machine } from '../../../../src/machines/machine.ts';
import { stalledDisk } from '../../../../src/node/facts/disk-writes.ts';
import { parseHardwareReport } from '../../../../src/node/facts/hardware-report.ts';
import { hardwareProbeScript } from '../../../../src/node/host/hardware-probe.ts';
import { installedScript, renderScript } from '../../../../src/node/scripts/script.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';
import { until } from '../../../support/wait.ts';

const root = useDirectory();
const reportPath = () => ({ HARDWARE_REPORT_PATH: join(root, 'report') });

const probes: ChildProcess[] = [];
// Before the directory is removed.
afterEach(async () => {
  for (const probe of probes.splice(0)) {
    process.kill(-Number(probe.pid), 'SIGKILL');
    await once(probe, 'exit');
  }
});

const counters = (inFlight: number) => `0 0 0 0 7 0 0 0 ${inFlight} 0 0\n`;
const STAT = 'sys/dev/block/8:0/stat';

/** `rm` is the first program of each write. `kernel`: files below /sys and /proc. */
function startProbe(rm: string, kernel: Readonly<Record<string, string>> = {}): void {
  for (const [path, text] of Object.entries(kernel)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  const times = { ROUND_SECONDS: 0.05, REPORT_SECONDS: 0.05 };
  const script = hardwareProbeScript({
    ...reportPath(),
    ...times,
    PROBED_DIRECTORIES: root,
    SYS_DIR: 'sys',
    PROC_DIR: 'proc',
  });
  const programs = `findmnt() { echo any 8:0 tank/data; }; ip() { :; }; rm() { ${rm}; }\n`;
  const text = programs + installedScript(script, () => 1).replace('exec findmnt', 'findmnt');
  probes.push(spawn('bash', ['-c', text], { cwd: root, detached: true, stdio: 'ignore' }));
}

function untilState(state: string): Promise<{ readonly stdout: string; readonly status: number | null }> {
  const script = renderScript('. lib/hardware-report.sh\nhardware_report', reportPath());
  return until(`the disk is ${state}`, async () => {
    const result = spawnSync('sh', ['-c', script], { encoding: 'utf8' });
    return parseHardwareReport(result.stdout).diskWrites?.[0]?.state === state ? result : undefined;
  });
}

it.each([
  ['ok', 'command rm "$@"', false, 0],
  ['full', 'echo No space left on device; false', false, 0],
  ['read-only', 'echo Read-only file system; false', true, 0],
  ['failing', 'echo Input/output error; false', true, 1],
])('reports a disk that is %s', async (state, rm, isStalled, exitCode) => {
  startProbe(rm);
  const { stdout, status } = await untilState(state);
  expect([stalledDisk(parseHardwareReport(stdout).diskWrites) !== undefined, status]).toEqual([isStalled, exitCode]);
});

it.each([
  ['hung', 'has requests in flight', { [STAT]: counters(2) }, 'R', ''],
  ['hung', 'holds the writer', { [STAT]: counters(0) }, 'D', ''],
  ['hung', 'cannot flush for a freeze', { [STAT]: counters(2) }, 'D', 'percpu_rwsem_wait'],
  ['hung', 'is a suspended pool', { 'proc/spl/kstat/zfs/tank/state': 'SUSPENDED\n' }, 'D', ''],
  ['frozen', 'is idle in a freeze', { [STAT]: counters(0) }, 'D', 'percpu_rwsem_wait'],
  ['waiting', 'has no counter', { 'proc/spl/kstat/zfs/tank/state': 'ONLINE\n' }, 'D', ''],
  ['waiting', 'is idle while the writer lacks CPU time', { [STAT]: counters(0) }, 'R', ''],
])('reports a late write as %s if the disk %s, and starts no second one', async (state, _why, kernel, task, wchan) => {
  const writer = `p=proc/$BASHPID; mkdir -p $p; echo '7 (dd) ${task} 1' > $p/stat; echo ${wchan} > $p/wchan`;
  startProbe(`${writer}; echo write >> writes; exec sleep 3600`, kernel);
  await until('a write starts', async () => readFileSync(join(root, 'writes'), 'utf8') || undefined);
  const { status } = await untilState(state);
  expect([status, readFileSync(join(root, 'writes'), 'utf8')]).toEqual([state === 'waiting' ? 0 : 1, 'write\n']);
});

it('a report that is not updated says nothing', () => {
  const report = 'quorate_disk_state{path="/var/lib"} 3\nquorate_probe_timestamp_seconds 1e+03\nnode_time_seconds';
  expect(parseHardwareReport(`${report} 1010`).diskWrites).toHaveLength(1);
  expect(parseHardwareReport(`${report} 1100`)).toEqual({});
});

it('an unreadable file gives no facts, also without the probe', async () => {
  const result = { stdout: 'fact\tcomplete\tyes\n', stderr: "find: '/etc/kubernetes': Input/output error\n" };
  const machine = { name: 'w1', exec: async () => result } as unknown as Machine;
  await expect(inspectMachine(silentContext(), machine)).rejects.toThrow('the disk of /etc/kubernetes returns I/O');
});
