// etcd as a systemd service, with the static pod's flags except for the certificate paths.
import { certificatePath } from '../../pki/names.ts';
import { type Component, type NodeInput, PLACEMENTS, unitPath } from '../component.ts';
import { textFile } from '../file.ts';
import { ETCD_DATA_DIR, ETCD_KEYS_DIR, PREPARE_ETCD_PATH } from '../paths.ts';
import { etcdFlags } from './etcd.ts';
import { ETCD_FILES_SERVICE } from './etcd-files.ts';
import { flagArguments } from './static-pod.ts';

/** Each client and watch uses a file descriptor. etcd's own unit file has 40000. */
const OPEN_FILES = 65_536;

const UNIT = 'etcd.service';

export const etcdService: Component = {
  id: 'etcd',
  part: 'etcd',
  what: 'etcd service',
  about: 'Runs an etcd member as a systemd service. A leader transfers leadership before it restarts.',
  runsOn: PLACEMENTS.etcdMachines,
  files: [textFile(unitPath(UNIT), etcdUnit)],
  units: [UNIT],
  programs: ['etcd'],
  watches: [{ path: certificatePath('etcd/ca'), restarts: UNIT }],
  data: [ETCD_DATA_DIR],
  change: 'rolled',
};

/** A word of ExecStart: systemd expands % and $, and splits at spaces (systemd.service(5), "Command lines"). */
function unitWord(text: string): string {
  const escaped = text.replaceAll('%', '%%').replaceAll('$', '$$$$');
  return /[\s"'\\;]/.test(text) ? `"${escaped.replace(/["\\]/g, '\\$&')}"` : escaped;
}

/**
 * With `notify`, the unit counts as started once the member has joined. It never gives up, because a member may have
 * to wait for its peers.
 */
function etcdUnit({ spec, machine, facts }: NodeInput): string {
  const flags = flagArguments(etcdFlags(spec, machine, ETCD_KEYS_DIR))
    .map(unitWord)
    .join(' \\\n  ');
  return `[Unit]
Description=etcd: the distributed key-value store of the cluster
Documentation=https://etcd.io/docs/
Wants=network-online.target ${ETCD_FILES_SERVICE}
After=network-online.target quorate-network.service ${ETCD_FILES_SERVICE}
StartLimitIntervalSec=0

[Service]
Type=notify
NotifyAccess=main
User=etcd
Group=etcd
NoNewPrivileges=yes
# + runs it as root.
ExecStartPre=+${PREPARE_ETCD_PATH} etcd etcd
ExecStart=/usr/local/bin/etcd \\
  ${flags}
Restart=always
RestartSec=1
TimeoutStartSec=infinity
LimitNOFILE=${Math.min(OPEN_FILES, facts.nofileHard)}
${facts.hasCapSysResource ? 'OOMScoreAdjust=-900\n' : ''}
[Install]
WantedBy=multi-user.target
`;
}
