// Runs the probe in a directory, with shell functions in place of the programs that meet the fault.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { inspectMachine } from '../../../src/cluster/observe/machine-facts.ts';
import { silentContext } from '../../../src/core/context.ts';
import type { Machine } from '../../../src/machines/machine.ts';
import { hardwareProbeScript } from '../../../src/node/components/hardware-probe.ts';
import { stalledDisk } from '../../../src/node/disk-writes.ts';
import { parseHardwareReport } from '../../../src/node/hardware-report.ts';
import { renderScript, withFixedTimeouts } from '../../../src/node/script.ts';
import { useDirectory } from '../../helpers/directory.ts';
import { until } from '../../support/wait.ts';

const root = useDirectory();
const reportPath = () => ({ HARDWARE_REPORT_PATH: join(root, 'report') });

/** `rm` is the first program of each write. */
function startProbe(rm: string): void {
  const times = { ROUND_SECONDS: 0.05, REPORT_SECONDS: 0.05 };
  const script = hardwareProbeScript({ ...reportPath(), ...times, PROBED_DIRECTORIES: root });
  const programs = `findmnt() { echo ext4 0:0; }; ip() { :; }; rm() { ${rm}; }\n`;
  const text = programs + withFixedTimeouts(script, () => 1).replace('exec findmnt', 'findmnt');
  const probe = spawn('bash', ['-c', text], { cwd: root, detached: true, stdio: 'ignore' });
  onTestFinished(async () => {
    process.kill(-Number(probe.pid), 'SIGKILL');
    await once(probe, 'exit');
  });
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

it('reports a write that hangs, and starts no second one', async () => {
  startProbe('echo write >> writes; exec sleep 3600');
  await until('a write starts', async () => readFileSync(join(root, 'writes'), 'utf8') || undefined);
  expect((await untilState('hung')).status).toBe(1);
  expect(readFileSync(join(root, 'writes'), 'utf8')).toBe('write\n');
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
