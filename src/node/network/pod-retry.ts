// The retry rules of pods on Cilium. A chained CNI plugin loads them (docs/adr/0020-policies-with-flannel.md).

import { type Component, PLACEMENTS, unitPath } from '../component.ts';
import { rootFile, scriptFile, textFile } from '../file.ts';
import { SCRIPTS_DIR } from '../paths.ts';
import { renderScript } from '../scripts/script.ts';
import { chainedPluginPath, NETWORK_NAMES, reloadPath, reloadUnit } from './chained-plugin.ts';
import loadPodRules from './load-pod-rules.sh';
import runningPods from './pod-retry.sh';
import { podRetryRules } from './retry-rules.ts';
import { serviceRetry } from './service-retry.ts';

const WHAT = 'retry rules for pods';
const PLUGIN = 'quorate-pod-retry';
const UNIT = `${PLUGIN}.service`;
const RULES_PATH = '/etc/quorate/nftables/pod-retry.nft';
const CONFIG_PATH = chainedPluginPath(NETWORK_NAMES.ciliumWithKubeProxy, PLUGIN);
const RELOAD_PATH = reloadPath(PLUGIN);
const PLUGIN_PATH = `/opt/cni/bin/${PLUGIN}`;
export const POD_RETRY_SCRIPT_PATH = `${SCRIPTS_DIR}/pod-retry`;

export const podRetryScript = (): string => renderScript(runningPods, { PLUGIN_PATH });

export const podRetry: Component = {
  id: 'pod-retry',
  part: 'pod-network',
  what: WHAT,
  about: "Loads the retry rules into each new pod, because Cilium bypasses the node's rules.",
  runsOn: {
    name: `${PLACEMENTS.nodes.name}, with applicationFailover fast, Cilium and kube-proxy`,
    has: (spec, machine) => spec.networking.cni === 'cilium' && serviceRetry.runsOn.has(spec, machine),
  },
  files: [
    textFile(RULES_PATH, ({ spec }) => podRetryRules(spec)),
    scriptFile(PLUGIN_PATH, () => renderScript(loadPodRules, { RULES_PATH })),
    scriptFile(POD_RETRY_SCRIPT_PATH, podRetryScript),
    rootFile(CONFIG_PATH, () => `${JSON.stringify({ type: PLUGIN })}\n`, { restarts: UNIT }),
    textFile(unitPath(UNIT), () => reloadUnit(WHAT, RELOAD_PATH)),
  ],
  units: [UNIT],
  data: [RELOAD_PATH],
  change: 'in place',
  retires: true,
  isAuxiliary: true,
};
