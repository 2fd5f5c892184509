// The node exporter is a systemd service, because it has to report machines whose kubelet or API server is down.
import { dirname } from 'node:path';
import { nodeExporter } from '../../../artifacts/catalog.ts';
import { hostPort } from '../../../core/network/host-port.ts';
import { NODE_EXPORTER_PORT } from '../../../spec/network/ports.ts';
import { isNode } from '../../../spec/types.ts';
import { type Component, type NodeInput, PLACEMENTS, timerUnit, unitPath } from '../../component.ts';
import { scriptFile, textFile } from '../../file.ts';
import { HARDWARE_REPORT_PATH, KEPT_METRICS_DIR, MACHINE_METRICS_DIR, SCRIPTS_DIR } from '../../paths.ts';
import { sandbox } from '../../scripts/sandbox.ts';
import { renderScript } from '../../scripts/script.ts';
import keepInMemory from './keep-in-memory.pl';
import machineMetrics from './machine-metrics.sh';

const NODE_EXPORTER_UNIT = 'quorate-node-exporter.service';
const MACHINE_METRICS_TIMER = 'quorate-machine-metrics.timer';
const MACHINE_METRICS_SERVICE = 'quorate-machine-metrics.service';
const MACHINE_METRICS_PATH = `${SCRIPTS_DIR}/machine-metrics`;
const KEEP_IN_MEMORY_PATH = `${SCRIPTS_DIR}/keep-in-memory`;

/** Only what rules and dashboards use: each collector costs time. */
const COLLECTORS = [
  'conntrack',
  'cpu',
  'diskstats',
  'filesystem',
  'loadavg',
  'meminfo',
  'netdev',
  'pressure',
  'textfile',
  'time',
  'timex',
];

export const exporter: Component = {
  id: 'exporter',
  part: 'monitoring',
  what: 'node exporter',
  about: 'Exports machine metrics to Prometheus: load, disks, certificates, backups, the virtual IP.',
  runsOn: { name: `${PLACEMENTS.all.name}, with monitoring`, has: ({ monitoring }) => monitoring.enabled },
  files: [
    scriptFile(MACHINE_METRICS_PATH, () => renderScript(machineMetrics)),
    textFile(unitPath(MACHINE_METRICS_SERVICE), metricsUnit),
    textFile(unitPath(MACHINE_METRICS_TIMER), metricsTimer),
    scriptFile(KEEP_IN_MEMORY_PATH, () => keepInMemory, { restarts: NODE_EXPORTER_UNIT }),
    textFile(unitPath(NODE_EXPORTER_UNIT), exporterUnit),
  ],
  units: [NODE_EXPORTER_UNIT, MACHINE_METRICS_TIMER],
  programs: ['node_exporter'],
  data: [MACHINE_METRICS_DIR, KEPT_METRICS_DIR],
  change: 'in place',
  retires: true,
};

function metricsUnit({ spec, machine }: NodeInput): string {
  const virtualIp = PLACEMENTS.balancers.has(spec, machine) ? spec.endpoint.vip : undefined;
  const node = isNode(machine) ? `Environment=NODE_NAME=${machine.name}\n` : '';
  return `[Unit]
Description=quorate: what this machine tells monitoring of itself

[Service]
Type=oneshot
${node}${virtualIp === undefined ? '' : `Environment=VIRTUAL_IP=${virtualIp}\n`}ExecStart=${MACHINE_METRICS_PATH}
TimeoutStartSec=25
TimeoutStopSec=3
# Not two lines in the journal every half minute.
LogLevelMax=notice
${sandbox({ capabilities: ['DAC_READ_SEARCH'], writes: 'state', hasNetwork: true, memory: '256M' })}`;
}

function metricsTimer(): string {
  return timerUnit('what this machine tells monitoring of itself', [
    'OnBootSec=5',
    'OnUnitActiveSec=30',
    'AccuracySec=5',
  ]);
}

const PSEUDO_FILE_SYSTEMS = 'autofs|bpf|cgroup2?|devpts|devtmpfs|mqueue|nsfs|proc|ramfs|squashfs|sysfs|tmpfs|tracefs';

/** Quotes an argument for systemd, which expands $. */
function quoted(argument: string): string {
  return `'${argument.replaceAll('$', '$$$$')}'`;
}

/** The description includes the version, so that a new binary changes the unit and restarts it. */
function exporterUnit({ spec, machine }: NodeInput): string {
  const flags = [
    `--web.listen-address=${hostPort(machine.address, NODE_EXPORTER_PORT)}`,
    '--collector.disable-defaults',
    ...COLLECTORS.map((name) => `--collector.${name}`),
    `--collector.textfile.directory=${MACHINE_METRICS_DIR}`,
    `--collector.textfile.directory=${dirname(HARDWARE_REPORT_PATH)}`,
    // Pods create hundreds of short-lived mounts and links. The root of a local machine is an overlay, which upstream
    // leaves out.
    quoted('--collector.filesystem.mount-points-exclude=^/(dev|proc|run|sys|var/lib/(containerd|kubelet)/.+)($|/)'),
    quoted(`--collector.filesystem.fs-types-exclude=^(${PSEUDO_FILE_SYSTEMS})$`),
    quoted('--collector.netdev.device-exclude=^(lo|cni0|veth.*)$'),
    '--log.level=warn',
  ];
  const { installPath, version } = nodeExporter(spec.kubernetesVersion);
  return `[Unit]
Description=Prometheus node exporter ${version}
After=network-online.target
Wants=network-online.target
StartLimitIntervalSec=0

[Service]
User=nobody
Group=nogroup
NoNewPrivileges=yes
ExecStart=${installPath} \\
  ${flags.join(' \\\n  ')}
# The exporter and the hardware probe report a dead disk, so they must not need to read their code from it.
ExecStartPost=-${KEEP_IN_MEMORY_PATH} ${installPath} /bin/bash
AmbientCapabilities=CAP_IPC_LOCK
Restart=always
RestartSec=2
TimeoutStopSec=3

[Install]
WantedBy=multi-user.target
`;
}
