// Whether nodes reach each other. Skipped unless the cluster was inspected (inspectCluster).

import { count } from '../../../core/terminal/format.ts';
import { abbreviateNames } from '../../../core/text.ts';
import { podNetworkOf } from '../../../node/addons/cni.ts';
import { type ClusterSpec, isNode } from '../../../spec/types.ts';
import { inspectWith, type NextStep, onMachine } from '../../advice/next-step.ts';
import { type Condition, notApplicable, ok, unknownIfUnchecked } from '../../findings/condition.ts';
import { broken, type Finding, failing, type Situation, type SituationRule } from '../../findings/finding.ts';
import type { ConditionId } from '../../findings/needs.ts';
import { hasJustStarted } from '../../findings/starting.ts';
import { withPreviousNetwork } from '../../network/former-network.ts';
import { type ProbedConnection, readyNodes } from '../../network/network.ts';
import type { PathFault } from '../../network/path-faults.ts';
import type { Observation } from '../../observed.ts';

/** A machine that is cut off, and the connections that failed because of it. */
export interface IsolatedMachine {
  readonly machine: string;
  /** Set if only one peer is unreachable: the fault may be at either end. */
  readonly other?: string;
  readonly unanswered: readonly ProbedConnection[];
}

/** The machines that may be at fault. */
export function endsOf({ machine, other }: Pick<IsolatedMachine, 'machine' | 'other'>): readonly string[] {
  return other === undefined ? [machine] : [machine, other];
}

const isUnresponsive = ({ answer }: ProbedConnection) => answer === 'silent' || answer === 'pods-only';
const concerns =
  (machine: string) =>
  ({ from, to }: ProbedConnection): boolean =>
    from === machine || to === machine;

/**
 * The fewest machines that explain all failed connections. The end with more failures is blamed: a node behind a
 * firewall reaches no other node, while the others still reach each other.
 */
export function isolatedMachines(paths: readonly ProbedConnection[]): readonly IsolatedMachine[] {
  const found: IsolatedMachine[] = [];
  let left = paths.filter(isUnresponsive);
  while (left.length > 0) {
    const share = (name: string) => {
      const own = paths.filter(({ from, to }) => from !== to).filter(concerns(name));
      return own.filter(isUnresponsive).length / Math.max(1, own.length) + left.filter(concerns(name)).length / 1e6;
    };
    const ends = [...new Set(left.flatMap(({ to, from }) => [to, from]))];
    const weights = new Map(ends.map((name) => [name, share(name)]));
    const [machine = ''] = ends.sort((a, b) => (weights.get(b) ?? 0) - (weights.get(a) ?? 0));
    found.push(cutOff(machine, left.filter(concerns(machine))));
    left = left.filter((path) => !concerns(machine)(path));
  }
  return found;
}

/** Blames a single machine if its kubelet is unreachable or it forwards nothing; otherwise it may be either end. */
function cutOff(machine: string, unanswered: readonly ProbedConnection[]): IsolatedMachine {
  const others = unreachablePeers(machine, unanswered);
  const isBetween =
    unanswered.every(({ what }) => what !== 'kubelet') && unanswered.some(({ answer }) => answer === 'silent');
  const [first = machine, second, ...more] = [machine, ...others].sort();
  return second !== undefined && more.length === 0 && isBetween
    ? { machine: first, other: second, unanswered }
    : { machine, unanswered };
}

export function unreachablePeers(machine: string, unanswered: readonly ProbedConnection[]): readonly string[] {
  return [...new Set(unanswered.flatMap(({ from, to }) => (from === machine ? to : from)))];
}

/** Why machines do not reach each other's pods, and the command that comes next. */
export interface ConnectivityDiagnosis extends NextStep {
  readonly why: string;
  readonly isStarting?: true;
}

/** flannel's tunnels are probed with ARP, which has no checksum. If ARP arrives, the tunnel's port is open. */
function losesOnlyTcp({ inspection }: Observation, unanswered: readonly ProbedConnection[]): boolean {
  const open = (inspection?.network ?? []).filter(({ what, answer }) => what === 'tunnel' && answer === 'reached');
  return (
    unanswered.every(({ what, answer }) => what === 'pod' && answer === 'silent') &&
    // IPv6 has a tunnel of its own, which is not probed.
    unanswered.some(({ from, to, isIPv6 }) => !isIPv6 && open.filter(concerns(from)).some(concerns(to)))
  );
}

function offloadDiagnosis(observed: Observation, machine: string): ConnectivityDiagnosis {
  const device = observed.machines[machine]?.facts?.interface || 'flannel.1';
  return {
    why: 'the tunnel carries ARP but not TCP, so checksum offload is broken or a firewall drops forwarded packets',
    kind: 'inspect',
    does: 'shows checksum offload, a likely cause because the tunnel carries ARP but not TCP; the runbook turns it off',
    command: onMachine(machine, 'ethtool', '--show-offload', device),
  };
}

/** Uses the first failure with a known cause. If there is none, a firewall is the likely cause. */
export function diagnoseConnectivity(
  spec: ClusterSpec,
  observed: Observation,
  { machine, other, unanswered }: IsolatedMachine,
): ConnectivityDiagnosis {
  const known = unanswered.find(({ cause }) => cause !== undefined && cause !== 'blocked');
  const { cause = 'blocked', at = machine } = known ?? {};
  const { cni, cilium } = spec.networking;
  const { agent, tunnelPorts } = podNetworkOf(spec);
  const pods = `-n ${agent?.pods.namespace} -l ${agent?.pods.labelSelector} --field-selector spec.nodeName=${at}`;
  // A node that boots has neither an agent nor routes yet.
  const starting = [machine, at, other].find((name) => name !== undefined && hasJustStarted(observed, name));
  if (starting !== undefined && (cause === 'agent' || cause === 'entry'))
    return {
      why: `${starting} is starting`,
      isStarting: true,
      kind: 'inspect',
      does: 'waits for its pod network',
      command: 'quorate health --wait',
    };
  if (losesOnlyTcp(observed, unanswered)) return offloadDiagnosis(observed, machine);
  switch (cause) {
    case 'agent':
      return {
        why: `${cni} does not run on ${at}`,
        kind: 'inspect',
        does: 'shows the state of the network agent pod',
        command: `quorate kubectl get pod ${pods} -o wide`,
      };
    case 'entry':
      return {
        why: `${cni} has not set up routes to those pods on ${at}`,
        kind: 'repair',
        does: `restarts ${cni} on ${at}, which sets up routes to all nodes; running pods are not affected`,
        command: `quorate kubectl delete pod ${pods}`,
      };
    case 'size':
      return {
        why: `large packets are lost${describeMtus(observed)}`,
        kind: 'inspect',
        does: 'shows the network interfaces; all nodes need the same MTU, and one that the network carries',
        command: `quorate machine exec ${at} -- ip link show`,
      };
    case 'blocked':
      return {
        why:
          cilium?.routing === 'native' || cni === 'none'
            ? "the machines' network does not route pod traffic"
            : `UDP port ${tunnelPorts(spec).join(' or ')} is blocked`,
        kind: 'inspect',
        does:
          other === undefined
            ? `shows its firewall; the runbook has the ports that the network must pass. To move its pods meanwhile: quorate node drain ${machine}`
            : `shows the firewall of ${machine}; check the firewall of ${other} as well`,
        command: `quorate machine exec ${machine} -- nft list ruleset`,
      };
  }
}

/** A machine with several broken paths is blamed. A single path may be broken at either end, or in between. */
export function brokenPaths(observed: Observation, faults: readonly PathFault[]): readonly Situation[] {
  const paths = faults.map(({ from, to }): ProbedConnection => ({ from, to, what: 'tunnel', answer: 'silent' }));
  return isolatedMachines(paths).map(({ machine, other, unanswered }): Situation => {
    const own = faults.filter((_fault, at) => unanswered.includes(paths[at] as ProbedConnection));
    const isSize = own.some(({ sizes }) => sizes !== undefined);
    const ends = `${machine} and ${abbreviateNames(unreachablePeers(machine, unanswered))}`;
    const [step, rest] = isSize
      ? [onMachine(machine, 'ip', 'link', 'show'), `shows its links${describeMtus(observed)}; look for a smaller MTU,`]
      : [onMachine(machine, 'nft', 'list', 'ruleset'), 'shows its firewall; look for a wrong route,'];
    return {
      id: 'node-cut-off',
      title: isSize ? `large packets are lost between ${ends}` : `the path between ${ends} is broken`,
      found: own.map(({ from, to, sizes }) =>
        sizes === undefined
          ? `the etcd member of ${to} responds on its own machine, but not to ${from}`
          : `from ${from} to TCP port ${sizes.port} of ${to}, ${sizes.arrives} bytes arrive and ${sizes.isLost} do not`,
      ),
      where: other === undefined ? machine : { machine, machines: [machine, other] },
      layer: 'host',
      breaks: 'etcd-members',
      ...inspectWith(step, `${rest} or a rule that drops packets, at both ends and in the network between them`),
    };
  });
}

/** ` (MTU 1500 on cp1, w1; 1400 on w2)` */
function describeMtus({ machines }: Observation): string {
  const all = Object.values(machines).flatMap(({ name, facts }) => (facts?.mtu ? { name, mtu: facts.mtu } : []));
  const namesAt = (mtu: number) => abbreviateNames(all.flatMap((one) => (one.mtu === mtu ? one.name : [])));
  const groups = [...new Set(all.map(({ mtu }) => mtu))].map((mtu) => `${mtu} on ${namesAt(mtu)}`);
  return groups.length === 0 ? '' : ` (MTU ${groups.join('; ')})`;
}

function notTried(id: ConditionId, paths: readonly ProbedConnection[]): readonly Finding[] {
  const left = paths.filter(({ answer }) => answer === 'unchecked');
  const ends = (end: 'from' | 'to') => abbreviateNames([...new Set(left.map((path) => path[end]))]);
  const machines = [...new Set(left.map(({ from }) => from))];
  return left.length === 0 ? [] : [failing(id, `cannot check from ${ends('from')} to ${ends('to')}`, machines)];
}

function reached(
  kinds: readonly ProbedConnection['what'][],
  about: Pick<Condition, 'id' | 'title'>,
  say: (found: IsolatedMachine, spec: ClusterSpec, observed: Observation) => string,
  summarize: (paths: readonly ProbedConnection[]) => string,
): Condition {
  const isMeant = ({ what }: ProbedConnection) => kinds.includes(what);
  return {
    ...about,
    inspects: 'network',
    find: (spec, observed) => {
      const paths = observed.inspection?.network ?? [];
      const failures = isolatedMachines(paths).flatMap((found) => {
        const unanswered = found.unanswered.filter(isMeant);
        if (unanswered.length === 0) return [];
        return failing(
          about.id,
          say({ ...found, unanswered }, withPreviousNetwork(spec, observed), observed),
          endsOf(found),
        );
      });
      return [...failures, ...notTried(about.id, paths.filter(isMeant))];
    },
    summarize: (spec, observed) => {
      const dialled = (observed.inspection?.network ?? []).filter(isMeant);
      if (dialled.length === 0) return notApplicable('there is no connection to check');
      const ready = new Set(readyNodes(spec, observed));
      const others = spec.machines.flatMap((machine) => (isNode(machine) && !ready.has(machine) ? machine.name : []));
      return unknownIfUnchecked(others, ok(summarize(dialled)));
    },
  };
}

/** API servers dial kubelets for `kubectl logs` and `exec`. */
export const kubeletsReachable: Condition = reached(
  ['kubelet'],
  { id: 'kubelets', title: 'control planes reach every kubelet' },
  ({ machine, unanswered }) => {
    const others = unreachablePeers(machine, unanswered).join(', ');
    return unanswered.every(({ from }) => from === machine)
      ? `${machine} does not reach port 10250 of ${others}`
      : `port 10250 of ${machine} is unreachable from ${others}`;
  },
  (paths) => count(paths.length, 'connection'),
);

/** What Services and DNS need. */
const podPaths = reached(
  ['pod', 'tunnel'],
  { id: 'pod-network', title: 'pods reach pods on other nodes' },
  (found, spec, observed) => {
    const { machine, other, unanswered } = found;
    const others = unreachablePeers(machine, unanswered).join(', ');
    if (unanswered.every(({ answer }) => answer === 'pods-only'))
      return `${machine} is cut off from pods on ${others} (only its pods are affected, not the machine itself)`;
    const what =
      other === undefined
        ? `${machine} is cut off from pods on ${others}`
        : `${machine} and ${other} do not reach each other's pods`;
    if (unanswered.every(({ isIPv6 }) => isIPv6)) return `${what} over IPv6`;
    if (unanswered.every(({ cause }) => cause === undefined) && !losesOnlyTcp(observed, unanswered)) return what;
    const { why, command } = diagnoseConnectivity(spec, observed, found);
    return `${what}: ${why}; next: ${command}`;
  },
  countPairs,
);

export const podsReachable: Condition = {
  ...podPaths,
  find: (spec, observed) => [...podPaths.find(spec, observed), ...isolatedNodes(spec, observed)],
};

/** Nodes behind a firewall, or whose pod network is broken. Their kubelets still report that all is well. */
const isolatedNodes: SituationRule = (spec, observed) =>
  isolatedMachines(observed.inspection?.network ?? []).flatMap((found): Situation | [] => {
    const { machine, other, unanswered } = found;
    const { why, isStarting, ...step } = diagnoseConnectivity(withPreviousNetwork(spec, observed), observed, found);
    if (isStarting) return [];
    const isKnown = unanswered.some(({ cause }) => cause !== undefined && cause !== 'blocked');
    return {
      id: 'node-cut-off',
      layer: 'pod-network',
      title:
        other === undefined
          ? `${machine} is cut off from other nodes`
          : `${machine} and ${other} are cut off from each other`,
      found: [...new Set(unanswered.map(pathWords)), ...(isKnown ? [why] : [])],
      covers: [...broken('pod-network', endsOf(found)), ...broken('kubelets', endsOf(found))],
      where: other === undefined ? machine : { machine, machines: [machine, other], seenOn: [machine] },
      ...step,
    };
  });

function pathWords({ from, to, what, answer }: ProbedConnection): string {
  const target = what === 'kubelet' ? `port 10250 of ${to}` : `pods on ${to}`;
  return answer === 'pods-only' ? `pods on ${from} do not reach ${target}` : `${from} does not reach ${target}`;
}

/** `10 pairs of nodes`, `612 of 4950 pairs of nodes, others each time`. */
function countPairs(paths: readonly ProbedConnection[]): string {
  const tunnels = paths.filter(({ what }) => what === 'tunnel');
  if (tunnels.length === 0) return count(paths.length, 'connection');
  const nodes = new Set(tunnels.flatMap(({ from, to }) => [from, to])).size;
  const tried = new Set(tunnels.map(({ from, to }) => [from, to].sort().join(' '))).size;
  const all = (nodes * (nodes - 1)) / 2;
  return tried === all ? `all ${count(all, 'pair')} of nodes` : `${tried} of ${all} pairs of nodes, sampled at random`;
}
