// The probe is resident, because a machine with a dead disk may start no program and accept no login.
import { basename, dirname } from 'node:path';
import { type Component, type NodeInput, PLACEMENTS, unitPath } from '../component.ts';
import { CARRIER_WINDOW_SECONDS } from '../facts/hardware-report.ts';
import { scriptFile, textFile } from '../file.ts';
import { ETCD_DATA_DIR, HARDWARE_REPORT_PATH, LOCAL_VOLUMES_DIR, SCRIPTS_DIR } from '../paths.ts';
import { sandbox } from '../scripts/sandbox.ts';
import { renderScript, type ScriptConstants } from '../scripts/script.ts';
import script from './hardware-probe.sh';

const SCRIPT_PATH = `${SCRIPTS_DIR}/hardware-probe`;
const UNIT = 'quorate-hardware-probe.service';
const ROUND_SECONDS = 10;
const DIRECTORIES = ['/var/lib', '/var/lib/kubelet', '/var/lib/containerd', ETCD_DATA_DIR, LOCAL_VOLUMES_DIR];

/** A read-only view of a disk would be reported as its failure. */
const SANDBOX = sandbox({ capabilities: ['DAC_OVERRIDE'], writes: 'anywhere', hasNetwork: false, memory: '64M' });

export const hardwareProbe: Component = {
  id: 'hardware-probe',
  part: 'host',
  what: 'hardware probe',
  about: `Writes 4 KiB to each of the cluster's disks every ${ROUND_SECONDS} s, and counts the link's carrier losses.`,
  runsOn: PLACEMENTS.all,
  files: [scriptFile(SCRIPT_PATH, () => hardwareProbeScript(), { restarts: UNIT }), textFile(unitPath(UNIT), unit)],
  units: [UNIT],
  change: 'in place',
  isAuxiliary: true,
};

export function hardwareProbeScript(overrides: ScriptConstants = {}): string {
  return renderScript(script, {
    PROBED_DIRECTORIES: DIRECTORIES.join(' '),
    SYS_DIR: '/sys',
    PROC_DIR: '/proc',
    ROUND_SECONDS,
    REPORT_SECONDS: ROUND_SECONDS / 2,
    WINDOW_ROUNDS: CARRIER_WINDOW_SECONDS / ROUND_SECONDS,
    ...overrides,
  });
}

function unit({ machine }: NodeInput): string {
  return `[Unit]
Description=quorate: probe the disks and the link
StartLimitIntervalSec=0

[Service]
Environment=ADDRESS=${machine.address}
ExecStart=${SCRIPT_PATH}
RuntimeDirectory=${basename(dirname(HARDWARE_REPORT_PATH))}
Restart=always
RestartSec=10
# A write to a hung disk cannot be killed, and must not delay a shutdown.
TimeoutStopSec=2
${SANDBOX}
[Install]
WantedBy=multi-user.target
`;
}
