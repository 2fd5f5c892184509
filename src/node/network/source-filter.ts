// networking.allowedSources on nodes without kube-proxy. Only a tc filter sees a packet before Cilium does.

import { sourceEnforcerOf, sourceRules } from '../../spec/network/allowed-sources.ts';
import { type ClusterSpec, isNode } from '../../spec/types.ts';
import { type Component, PLACEMENTS, unitPath } from '../component.ts';
import { scriptFile, textFile } from '../file.ts';
import { FILTER_SOURCES_PATH, SCRIPTS_DIR } from '../paths.ts';
import { sandbox } from '../scripts/sandbox.ts';
import { renderScript } from '../scripts/script.ts';
import script from './filter-sources.sh';
import { sourceProgram } from './source-program.ts';
import { INNER_INTERFACES } from './source-rules.ts';
import watchScript from './watch-filter.sh';

const UNIT = 'quorate-source-filter.service';
const WATCH_UNIT = 'quorate-source-filter-watch.service';
const WATCH_PATH = `${SCRIPTS_DIR}/watch-filter`;
const SANDBOX = sandbox({ capabilities: ['NET_ADMIN'], writes: 'state', hasNetwork: true, memory: '64M' });

const UNIT_FILE = `[Unit]
Description=quorate: close pods and ClusterIPs to other networks
After=network.target
Before=containerd.service kubelet.service
StartLimitIntervalSec=0

[Service]
Type=oneshot
RemainAfterExit=yes
TimeoutStopSec=15
ExecStart=${FILTER_SOURCES_PATH} attach
ExecReload=${FILTER_SOURCES_PATH} attach
ExecStop=${FILTER_SOURCES_PATH} detach
${SANDBOX}
[Install]
WantedBy=multi-user.target
`;

/** It stops before the filter's own unit, which would otherwise detach the filter in vain. */
const WATCH_UNIT_FILE = `[Unit]
Description=quorate: attach the filter for pods and ClusterIPs again when it is deleted
After=${UNIT}
PartOf=${UNIT}
StartLimitIntervalSec=0

[Service]
ExecStart=${WATCH_PATH} ${FILTER_SOURCES_PATH}
Restart=always
RestartSec=1
TimeoutStopSec=15
${SANDBOX}
[Install]
WantedBy=multi-user.target
`;

const UDEV_RULE = `# Written by quorate. Cilium also serves interfaces that appear later, such as a VLAN or a VPN.
ACTION=="add", SUBSYSTEM=="net", KERNEL!="${INNER_INTERFACES.join('|')}", RUN+="${FILTER_SOURCES_PATH} attach"
`;

export function filterScript(spec: ClusterSpec): string {
  return renderScript(script, {
    INNER_INTERFACES: INNER_INTERFACES.join(' '),
    PROGRAM: sourceProgram(sourceRules(spec)),
  });
}

export function watchFilterScript(): string {
  return renderScript(watchScript, { INNER_INTERFACES: INNER_INTERFACES.join(' ') });
}

export const sourceFilter: Component = {
  id: 'source-filter',
  part: 'firewall',
  what: 'filter for pods and ClusterIPs',
  about:
    'Closes pods and ClusterIPs to other networks, where Cilium bypasses the firewall. Attaches the filter again when Cilium deletes it.',
  runsOn: {
    name: `${PLACEMENTS.nodes.name}, with Cilium's kubeProxyReplacement`,
    has: (spec, machine) => isNode(machine) && sourceEnforcerOf(spec) === 'tc',
  },
  files: [
    scriptFile(FILTER_SOURCES_PATH, ({ whole }) => filterScript(whole), { reloads: UNIT }),
    textFile('/etc/udev/rules.d/99-quorate-source-filter.rules', () => UDEV_RULE),
    textFile(unitPath(UNIT), () => UNIT_FILE),
    scriptFile(WATCH_PATH, () => watchFilterScript(), { restarts: WATCH_UNIT }),
    textFile(unitPath(WATCH_UNIT), () => WATCH_UNIT_FILE),
  ],
  units: [UNIT, WATCH_UNIT],
  drift: (_spec, _machine, { unfilteredInterfaces: open }) =>
    open === undefined ? [] : [`pods are open to other networks at ${open.join(', ')}`],
  change: 'in place',
  retires: true,
  isAuxiliary: true,
};
