// The CNI plugin tuning sets sysctls in each new pod. runc sets the pod's own afterwards, so they win.
import { SHORT_TCP_SYSCTLS, setsPodSysctls } from '../../spec/network/tcp-timeouts.ts';
import { isNode } from '../../spec/types.ts';
import { type Component, PLACEMENTS, unitPath } from '../component.ts';
import { rootFile, textFile } from '../file.ts';
import { chainedPluginPath, NETWORK_NAMES, reloadPath, reloadUnit } from './chained-plugin.ts';

const WHAT = 'TCP timeouts for pods';
const UNIT = 'quorate-tcp-timeouts.service';
const RELOAD_PATH = reloadPath('quorate-reload');
const PLUGIN = `${JSON.stringify({ type: 'tuning', sysctl: SHORT_TCP_SYSCTLS }, null, 2)}\n`;

export const tcpTimeouts: Component = {
  id: 'tcp-timeouts',
  part: 'pod-network',
  what: WHAT,
  about: "Makes a pod's connections to a dead machine fail within 30 s.",
  runsOn: {
    name: `${PLACEMENTS.nodes.name}, with tcpTimeouts short`,
    has: (spec, machine) => setsPodSysctls(spec) && isNode(machine),
  },
  files: [
    // A node gets all names, and so can change its network.
    ...Object.values(NETWORK_NAMES).map((name) =>
      rootFile(chainedPluginPath(name, 'quorate-tcp-timeouts'), () => PLUGIN, { restarts: UNIT }),
    ),
    textFile(unitPath(UNIT), () => reloadUnit(WHAT, RELOAD_PATH)),
  ],
  units: [UNIT],
  data: [RELOAD_PATH],
  change: 'in place',
  retires: true,
};
