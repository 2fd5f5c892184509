// Nodes of earlier versions have a CNI plugin that shortens every TCP timeout of a pod. `up` and a reset remove it.
import { type Component, unitPath } from '../component.ts';
import { rootFile } from '../file.ts';
import { chainedPluginPath, NETWORK_NAMES, reloadPath } from './chained-plugin.ts';

const UNIT = 'quorate-tcp-timeouts.service';

export const POD_SYSCTL_PLUGIN_PATHS: readonly string[] = Object.values(NETWORK_NAMES).map((name) =>
  chainedPluginPath(name, 'quorate-tcp-timeouts'),
);
export const POD_SYSCTLS_RELOAD_PATH: string = reloadPath('quorate-reload');

export const podSysctls: Component = {
  id: 'tcp-timeouts',
  part: 'pod-network',
  what: 'TCP timeouts for pods',
  about: 'Earlier versions shortened all TCP timeouts of pods with these files. `up` removes them.',
  runsOn: { name: 'no machine', has: () => false },
  files: [...POD_SYSCTL_PLUGIN_PATHS, unitPath(UNIT)].map((path) => rootFile(path, () => undefined)),
  units: [UNIT],
  data: [POD_SYSCTLS_RELOAD_PATH],
  change: 'in place',
  retires: true,
};
