// The CNI plugin tuning sets sysctls in each new pod. runc sets the pod's own afterwards, so they win.
import { SHORT_TCP_SYSCTLS, setsPodSysctls } from '../../spec/tcp-timeouts.ts';
import { isNode } from '../../spec/types.ts';
import { type Component, PLACEMENTS, unitPath } from '../component.ts';
import { rootFile, textFile } from '../file.ts';

const CNI_DIR = '/etc/cni/net.d';
const UNIT = 'quorate-tcp-timeouts.service';
/** containerd watches only the top directory. Writing or deleting this file makes it read all of them again. */
const RELOAD_PATH = `${CNI_DIR}/.quorate-reload`;

/**
 * libcni appends the plugins in a directory to the network of that name, so the CNI's own file stays as it is. Cilium
 * calls its network `portmap` while it chains that plugin. A node gets all names, and so can change its network.
 */
const NETWORK_NAMES = ['flannel', 'cilium', 'portmap'];

const PLUGIN = `${JSON.stringify({ type: 'tuning', sysctl: SHORT_TCP_SYSCTLS }, null, 2)}\n`;

const UNIT_FILE = `[Unit]
Description=quorate: make containerd load the TCP timeouts for pods

[Service]
Type=oneshot
RemainAfterExit=yes
UMask=0077
ExecStart=/bin/sh -c 'echo > ${RELOAD_PATH}'

[Install]
WantedBy=multi-user.target
`;

export const tcpTimeouts: Component = {
  id: 'tcp-timeouts',
  part: 'pod-network',
  what: 'TCP timeouts for pods',
  about: "Makes a pod's connections to a dead machine fail within 30 s.",
  runsOn: {
    name: `${PLACEMENTS.nodes.name}, with tcpTimeouts short`,
    has: (spec, machine) => setsPodSysctls(spec) && isNode(machine),
  },
  files: [
    ...NETWORK_NAMES.map((name) =>
      rootFile(`${CNI_DIR}/${name}/quorate-tcp-timeouts.conf`, () => PLUGIN, { restarts: UNIT }),
    ),
    textFile(unitPath(UNIT), () => UNIT_FILE),
  ],
  units: [UNIT],
  data: [RELOAD_PATH],
  change: 'in place',
  retires: true,
};
