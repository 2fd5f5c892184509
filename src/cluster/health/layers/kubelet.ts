// Nodes that are not Ready, or that take no pods.

import { findByName } from '../../../core/per-object.ts';
import { ifPresent, isPresent } from '../../../core/reading.ts';
import { containerd } from '../../../node/containerd/containerd.ts';
import { kubelet } from '../../../node/kubelet/kubelet.ts';
import { CONFLIST_PATH } from '../../../node/paths.ts';
import { tryParseCertificate } from '../../../pki/inspect.ts';
import { certificatePath, KUBELET_CLIENT_LINK, KUBELET_CONF_PATH } from '../../../pki/names.ts';
import { isOurs } from '../../../spec/owners.ts';
import { type ClusterSpec, isNode } from '../../../spec/types.ts';
import { adviceFor } from '../../advice/advice.ts';
import { inspectWith, type NextStep, onMachine } from '../../advice/next-step.ts';
import { apiUnavailable, type Condition, ok } from '../../findings/condition.ts';
import { failing, type SituationRule } from '../../findings/finding.ts';
import {
  damageTo,
  type MachineFinding,
  type MachineInput,
  onEachMachine,
  RESTORE_FILES,
  showJournal,
} from '../../findings/machine.ts';
import { hasJustStarted, isRecent } from '../../findings/starting.ts';
import { manuallyJoinedNodes } from '../../nodes/joined-by-hand.ts';
import { awaitsNetwork, lacksNetwork, nodesWithoutNetwork } from '../../nodes/without-network.ts';
import type { Observation } from '../../observed.ts';
import type { ObservedNode } from '../../observed-kube.ts';
import { oneLine } from '../../pods/pod-trouble.ts';

export const nodesReady: Condition = {
  id: 'nodes',
  needsKubeOnly: true,
  title: 'every node is Ready',
  find: (spec, observed) => {
    const { kube } = observed;
    if (!isPresent(kube)) return apiUnavailable('nodes', kube);
    const failures = spec.machines.filter(isNode).flatMap(({ name }) => {
      const why = whyUnready(spec, observed, name, findByName(kube.nodes, name));
      return why === undefined ? [] : failing('nodes', why, [name]);
    });
    return [...noPodNetwork(spec, observed), ...failures, ...unreadyNodes(spec, observed)];
  },
  summarize: (spec, observed) => {
    const [nodes, wanted] = [ifPresent(observed.kube)?.nodes, spec.machines.filter(isNode)];
    const cordoned = wanted.filter(({ name }) => findByName(nodes, name)?.schedulable === false);
    const manualNodes = manuallyJoinedNodes(spec, observed).map(({ name }) =>
      findByName(nodes, name)?.ready ? name : `${name} (not Ready)`,
    );
    const aside = [
      ...(cordoned.length === 0 ? [] : [`; cordoned: ${cordoned.map(({ name }) => name).join(', ')}`]),
      ...(manualNodes.length === 0 ? [] : [`; joined by hand: ${manualNodes.join(', ')}`]),
    ].join('');
    return ok(`${wanted.length} of ${wanted.length}${aside}`);
  },
};

function whyUnready(
  spec: ClusterSpec,
  { machines }: Observation,
  name: string,
  node?: ObservedNode,
): string | undefined {
  if (!node) return `${name} is not registered`;
  if (!node.ready) return awaitsNetwork(spec, node) ? undefined : `${name}: ${node.reason ?? 'not Ready'}`;
  // After a quick reboot, the API still shows the node and its pods as they were before it.
  const bootId = machines[name]?.facts?.bootId;
  const isStale = bootId && node.bootId && bootId !== node.bootId;
  return isStale ? `${name}: the kubelet has not reported since the machine started` : undefined;
}

/** Applies with `cni: none` until the owner installs a pod network. */
const noPodNetwork: SituationRule = (spec, { kube }) => {
  const nodes = nodesWithoutNetwork(spec, ifPresent(kube)?.nodes);
  if (nodes[0] === undefined) return [];
  const about = { title: 'nodes have no pod network', found: [`${nodes.join(', ')}: no CNI configuration`] };
  const detail = `no pod network on ${nodes.join(', ')}: install ${adviceFor(spec).podNetwork(spec)}`;
  return [
    {
      id: 'no-pod-network',
      ...about,
      fails: 'nodes',
      where: { seenOn: nodes },
      detail,
      ...adviceFor(spec).noPodNetwork(spec, nodes[0]),
    },
  ];
};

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

const unreadyNodes: SituationRule = onEachMachine((input): MachineFinding[] => {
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
      breaks: 'nodes',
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
      breaks: 'pod-starts',
      ...inspectWith(`quorate kubectl describe node ${name}`, 'shows its pods, their requests and the evictions'),
    },
  ];
});
