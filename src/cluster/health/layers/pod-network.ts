// Nodes whose pods get no sandbox, no address or no routes. `up` plans its repairs from the same functions.

import { basename } from 'node:path/posix';
import { ifPresent } from '../../../core/reading.ts';
import { abbreviateNames } from '../../../core/text.ts';
import { runsThere } from '../../../node/component.ts';
import { containerd } from '../../../node/containerd/containerd.ts';
import { damagedBinaries } from '../../../node/facts/facts.ts';
import { podNetwork } from '../../../node/network/pod-network.ts';
import { CONFLIST_PATH, IPAM_DIR } from '../../../node/paths.ts';
import { isOurs } from '../../../spec/owners.ts';
import { isNode } from '../../../spec/types.ts';
import { inspectWith, repairWithUp } from '../../advice/next-step.ts';
import { type Condition, ok, requireAllMachines } from '../../findings/condition.ts';
import { isUnrunnable } from '../../findings/error-places.ts';
import { failing, type SituationRule } from '../../findings/finding.ts';
import {
  damageTo,
  describeAltered,
  type MachineFinding,
  type MachineInput,
  onEachMachine,
  RESTORE_FILES,
  showJournal,
} from '../../findings/machine.ts';
import { isRecent } from '../../findings/starting.ts';
import { machinesOf } from '../../findings/where.ts';
import { nodesUnderPressure } from './kubelet.ts';
import { unresponsiveRuntimes } from './services.ts';

function hasOwnFlannel({ spec, machine }: MachineInput): boolean {
  return (
    spec.networking.cni === 'flannel' && spec.networking.former === undefined && runsThere(podNetwork, spec, machine)
  );
}

/** What flannel sets up only when it starts, and is gone since. */
export function flannelLoss(input: MachineInput): string | undefined {
  const { observed, facts, node } = input;
  const startedMs = facts.startedMs?.flanneld;
  if (!hasOwnFlannel(input) || node === undefined || startedMs === undefined) return undefined;
  const isSettled = !isRecent(observed, startedMs);
  if (!node.hasFlannelTunnel && (isSettled || startedMs < (node.createdMs ?? 0)))
    return "its Node lacks flannel's annotations, so other nodes have no route to its pods";
  if (!isSettled) return undefined;
  if (!(CONFLIST_PATH in facts.files)) return `${CONFLIST_PATH} was deleted`;
  const routes = new Set(facts.flannelRoutes);
  const unrouted = (ifPresent(observed.kube)?.nodes ?? []).filter(
    ({ name, hasFlannelTunnel, podSubnet = '', createdMs }) =>
      name !== node.name &&
      hasFlannelTunnel &&
      !routes.has(podSubnet) &&
      !isRecent(observed, observed.machines[name]?.facts?.startedMs?.flanneld ?? createdMs),
  );
  if (unrouted.length === 0) return undefined;
  return `it has no route to the pods of ${abbreviateNames(unrouted.map(({ name }) => name))}`;
}

/** host-local leaves out the network, gateway and broadcast addresses. */
const UNUSABLE_ADDRESSES = 3;

/** Set if reservations without a pod have used up the node's subnet. */
export function addressLeak(input: MachineInput): string | undefined {
  const { reserved = 0, unused = 0 } = input.facts.podAddresses ?? {};
  const subnet = input.node?.podSubnet;
  if (!hasOwnFlannel(input) || subnet === undefined || unused === 0) return undefined;
  if (reserved < 2 ** (32 - Number(subnet.split('/')[1])) - UNUSABLE_ADDRESSES) return undefined;
  return `all addresses of ${subnet} are reserved in ${IPAM_DIR}, ${unused} of them without a pod`;
}

const lostFlannelState: SituationRule = onEachMachine((input): MachineFinding[] => {
  const [{ name }, loss] = [input.machine, flannelLoss(input)];
  if (loss === undefined) return [];
  const repair = repairWithUp(`restarts flannel on ${name}, and replaces pods with an address outside its subnet`);
  return [
    {
      layer: 'pod-network',
      title: `the pod network of ${name} is not set up`,
      found: [loss],
      fails: 'pod-starts',
      breaks: 'pod-network',
      ...repair,
    },
  ];
});

/** Every new pod runs these, so they are missed long before the next boot. */
function lostPrograms(input: MachineInput): readonly string[] {
  const names = ['runc', 'containerd-shim-runc-v2', ...(hasOwnFlannel(input) ? ['ptp', 'host-local', 'portmap'] : [])];
  const { facts, node } = input;
  const broken = Object.keys(facts.binaries).filter((path) => isUnrunnable(facts, path));
  const paths = node?.ready ? [...(facts.deletedBinaries ?? []), ...broken] : [];
  return paths.filter((path) => names.includes(basename(path))).map((path) => describeAltered(facts, path));
}

/** The fault is in the plugin's DaemonSet: after a reboot or a repair, the next token would expire too. */
function refusedToken({ spec, machine }: MachineInput, found: readonly string[]): MachineFinding {
  const lifetime = spec.security?.longLivedTokens === false ? ', as it does after an hour in this cluster' : '';
  return {
    layer: 'pod-network',
    title: `the API server refuses the token of a CNI plugin on ${machine.name}`,
    found: [
      ...found,
      `the plugin's copy of its token has probably expired${lifetime}`,
      'for a lasting fix, or if a restart does not help: docs/reference/differences-from-kubeadm.md#expired-tokens',
    ],
    place: 'users-objects',
    ...inspectWith(
      'quorate kubectl get daemonsets -A',
      "lists the plugin's DaemonSet. For a new token, run: quorate kubectl -n NAMESPACE rollout restart daemonset NAME",
    ),
  };
}

const failedSandboxes: SituationRule = onEachMachine((input): MachineFinding[] => {
  const {
    observed,
    machine: { name },
    facts,
    node,
  } = input;
  const failure = observed.inspection?.sandboxes?.find((one) => one.node === name && node?.ready);
  const about = {
    title: `${name} cannot start pods`,
    isLocal: true,
    fails: 'pod-starts',
    breaks: 'pod-starts',
  } as const;
  const lacks = failure?.attempts === undefined ? 'container' : `sandbox in ${failure.attempts} attempts`;
  const found = failure ? [`${failure.pod} got no ${lacks}: ${failure.error}`] : [];
  const leak = addressLeak(input);
  if (leak !== undefined)
    return [
      {
        layer: 'pod-network',
        ...about,
        found: [...found, leak],
        ...repairWithUp('releases the addresses that no pod has'),
      },
    ];
  const lost = lostPrograms(input);
  if (lost.length > 0) return [{ layer: 'runtime', ...about, found: [...found, ...lost], ...RESTORE_FILES }];
  if (failure === undefined || isRecent(observed, facts.units['containerd.service']?.activeSinceMs)) return [];
  if (failure.isTokenRefused) return [{ ...about, ...refusedToken(input, found) }];
  if (isOurs(input.spec, 'runtime') && !facts.runtimeFault && !facts.images.some((image) => image.includes('/pause:')))
    return [
      { layer: 'runtime', ...about, found, ...repairWithUp("loads the cluster's images, which the node has lost") },
    ];
  const binaries = damagedBinaries(facts).map((path) => describeAltered(facts, path));
  const damage = [...new Set([...binaries, ...damageTo(input, containerd)])];
  return [
    {
      layer: failure.isNetwork ? 'pod-network' : 'runtime',
      ...about,
      found: [...found, ...damage],
      ...(damage.length > 0 ? RESTORE_FILES : showJournal(name, 'kubelet.service')),
    },
  ];
});

/** Its findings have no `detail`: only `diagnose` masks the cluster's Secrets in the runtime's error. */
export const podsStart: Condition = {
  id: 'pod-starts',
  title: 'no node fails to start pods',
  isReportedOnly: true,
  inspects: 'sandboxes',
  find: (spec, observed) => [
    ...nodesUnderPressure(spec, observed).map((one) => failing('pod-starts', one.title, machinesOf(one))),
    ...[unresponsiveRuntimes, lostFlannelState, failedSandboxes].flatMap((rule) => rule(spec, observed)),
  ],
  summarize: (spec, observed) =>
    requireAllMachines(spec.machines.filter(isNode), observed, ok('no repeated sandbox failures')),
};
