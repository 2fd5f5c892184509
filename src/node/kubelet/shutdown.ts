// Keeps containers, and the services that run them, from holding up a shutdown.
import { isNode } from '../../spec/types.ts';
import { type Component, type NodeInput, PLACEMENTS, unitPath } from '../component.ts';
import { rootFile, scriptFile, textFile } from '../file.ts';
import { SCRIPTS_DIR } from '../paths.ts';
import { renderScript } from '../scripts/script.ts';
import script from './stop-containers.sh';

const UNIT = 'quorate-stop-containers.service';
const SCRIPT_PATH = `${SCRIPTS_DIR}/stop-containers`;
/** A pod's default terminationGracePeriodSeconds. */
const GRACE_SECONDS = 30;

/** Units stop in the reverse of their starting order: this one after the kubelet, while the network is still up. */
const UNIT_FILE = `[Unit]
Description=quorate: stop the remaining containers at shutdown
After=network.target containerd.service
Before=kubelet.service

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStop=${SCRIPT_PATH}
TimeoutStopSec=${GRACE_SECONDS + 15}

[Install]
WantedBy=multi-user.target
`;

/** A drop-in takes effect without a restart. A change of the unit itself would restart it, or drain the node. */
const STOP_TIMEOUT = '# Written by quorate.\n[Service]\nTimeoutStopSec=15\n';
const timeoutPath = (unit: string): string => `${unitPath(unit)}.d/20-quorate-stop.conf`;

export const containerShutdown: Component = {
  id: 'container-shutdown',
  part: 'runtime',
  what: 'shutdown of containers',
  about: `At a shutdown, sends SIGTERM to the containers that the kubelet has left running, and kills them after ${GRACE_SECONDS} s.`,
  runsOn: PLACEMENTS.nodes,
  files: [scriptFile(SCRIPT_PATH, () => stopContainersScript()), textFile(unitPath(UNIT), () => UNIT_FILE)],
  units: [UNIT],
  change: 'in place',
  isAuxiliary: true,
};

export const stopTimeouts: Component = {
  id: 'stop-timeouts',
  part: 'runtime',
  what: 'stop timeouts',
  about: 'Limits how long systemd waits for containerd, the kubelet and etcd to stop.',
  runsOn: PLACEMENTS.all,
  files: [
    ...['containerd.service', 'kubelet.service'].map((unit) =>
      rootFile(timeoutPath(unit), ({ machine }: NodeInput) => (isNode(machine) ? STOP_TIMEOUT : undefined)),
    ),
    rootFile(timeoutPath('etcd.service'), ({ machine }) => (machine.role === 'etcd' ? STOP_TIMEOUT : undefined)),
  ],
  change: 'in place',
  isAuxiliary: true,
};

export function stopContainersScript(graceSeconds: number = GRACE_SECONDS): string {
  return renderScript(script, { GRACE_SECONDS: graceSeconds });
}
