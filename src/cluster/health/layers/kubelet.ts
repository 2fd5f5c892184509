// A kubelet that runs, and whose node takes no pods.

import { containerd } from '../../../node/containerd/containerd.ts';
import { kubelet } from '../../../node/kubelet/kubelet.ts';
import { CONFLIST_PATH } from '../../../node/paths.ts';
import { tryParseCertificate } from '../../../pki/inspect.ts';
import { certificatePath, KUBELET_CLIENT_LINK, KUBELET_CONF_PATH } from '../../../pki/names.ts';
import { isOurs } from '../../../spec/owners.ts';
import { isNode } from '../../../spec/types.ts';
import { inspectWith, type NextStep, onMachine } from '../../advice/next-step.ts';
import { explainsOn, NEEDS_KUBELET } from '../../findings/explains.ts';
import type { SituationRule } from '../../findings/finding.ts';
import {
  damageTo,
  type MachineFinding,
  type MachineInput,
  onEachMachine,
  RESTORE_FILES,
  showJournal,
} from '../../findings/machine.ts';
import { hasJustStarted, isRecent } from '../../findings/starting.ts';
import { awaitsNetwork, lacksNetwork } from '../../nodes/without-network.ts';
import { oneLine } from '../../pods/pod-trouble.ts';

/** What the kubelet needs to log in to the API, and quorate can issue. A sentence each. */
export function missingCredentials({ spec, machine, facts }: MachineInput): readonly string[] {
  if (!isOurs(spec, 'pki') || !isNode(machine)) return [];
  const certificates = [KUBELET_CLIENT_LINK.path, certificatePath('ca')].filter(
    (path) => tryParseCertificate(facts.certificates[path]) === undefined,
  );
  const kubeconfig = KUBELET_CONF_PATH in facts.files ? [] : [KUBELET_CONF_PATH];
  return [...certificates, ...kubeconfig].map((path) => `${path} is missing or unreadable`);
}

/** The kubelet's reasons in pkg/kubelet/runtime.go. */
const RUNTIME_DOWN = /container runtime (is down|status check|not ready)|PLEG is not healthy/;

export const unreadyNodes: SituationRule = onEachMachine((input): MachineFinding[] => {
  const { spec, observed, machine, facts, node } = input;
  const { name } = machine;
  const { activeSinceMs, crashes, isQueued } = facts.units['kubelet.service'] ?? {};
  if (node === undefined || node.ready || awaitsNetwork(spec, node) || isQueued) return [];
  const isStarting = lacksNetwork(node) ? hasJustStarted(observed, name) : isRecent(observed, activeSinceMs);
  if (isStarting && crashes === undefined) return [];
  const isRuntime = RUNTIME_DOWN.test(node.reason ?? '');
  const asksRuntime = isRuntime || lacksNetwork(node);
  const unit = asksRuntime && facts.units['containerd.service']?.active ? 'containerd.service' : 'kubelet.service';
  const damage = asksRuntime
    ? damageTo(input, containerd)
    : [...damageTo(input, kubelet), ...missingCredentials(input)];
  // The kubelet of a control plane reports through its own API server.
  const lacksApi = observed.apiServers.some((server) => server.machine === name && !server.ready);
  return [
    {
      layer: isRuntime ? 'runtime' : lacksNetwork(node) ? 'pod-network' : lacksApi ? 'static-pods' : 'kubelet',
      title: `${name} is NotReady`,
      found: [oneLine(node.reason ?? 'the kubelet gives no reason'), ...damage],
      explains: explainsOn([name], NEEDS_KUBELET),
      log: { unit },
      ...(damage.length > 0 ? RESTORE_FILES : (reloadCni(input) ?? showJournal(name, unit))),
    },
  ];
});

/** containerd misses a configuration that is moved into its directory. */
function reloadCni({ spec, machine, facts, node }: MachineInput): NextStep | undefined {
  if (node === undefined || !lacksNetwork(node) || !isOurs(spec, 'pod-network') || !(CONFLIST_PATH in facts.files))
    return undefined;
  const restart = onMachine(machine.name, 'systemctl', 'restart', 'containerd.service');
  return inspectWith(
    onMachine(machine.name, 'cat', CONFLIST_PATH),
    `shows the file that containerd has not loaded; if it is intact: ${restart}`,
  );
}

/** DiskPressure counts as a full disk. */
export const nodesUnderPressure: SituationRule = onEachMachine((input): MachineFinding[] => {
  const {
    machine: { name },
    node,
  } = input;
  const pressures = (node?.pressures ?? []).filter((type) => type !== 'DiskPressure');
  if (pressures.length === 0) return [];
  return [
    {
      layer: 'machine',
      title: `${name} has ${pressures.join(' and ')}`,
      found: ['its kubelet evicts pods, and refuses new ones', ...damageTo(input, kubelet)],
      explains: explainsOn([name], ['pod-starts']),
      ...inspectWith(`quorate kubectl describe node ${name}`, 'shows its pods, their requests and the evictions'),
    },
  ];
});
