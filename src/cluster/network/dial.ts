// The connections that one node tries, in one command.
import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import type { Rows } from '../../core/processes/script.ts';
import { parseRows } from '../../core/processes/script.ts';
import { shellJoin } from '../../core/text.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { runScript } from '../../node/scripts/script.ts';
import { KUBELET_PORT } from '../../spec/network/ports.ts';
import type { MachineSpec } from '../../spec/types.ts';
import { probeArgv } from '../failover/probe.ts';
import dialFromPodsScript from './dial-from-pods.sh';
import type { ProbedConnection } from './network.ts';
import type { TunnelCheck } from './tunnels.ts';

/** A pod that listens on a port which every pod may reach; one that is not ready may refuse the connection. */
export interface DnsPod {
  readonly node: string;
  readonly ip: string;
  readonly isReady: boolean;
}

/** The connections that one node probes. */
export interface DialRequest {
  readonly from: string;
  readonly kubelets: readonly MachineSpec[];
  readonly pods: readonly DnsPod[];
  readonly tunnels?: TunnelCheck;
  /** The nodes that `tunnels` checks. */
  readonly peers?: readonly string[];
}

export interface DialResults {
  readonly from: string;
  readonly paths: readonly ProbedConnection[];
  /** Nodes that this node's network agent reports as unreachable. */
  readonly suspects: readonly string[];
}

/** What lib/pod-networks.sh prints when it cannot probe from a pod. */
export const UNENTERED = 'unentered';
const DNS_PORT = 53;
const CONNECT_MS = 5_000;

/** Returns a result for every connection in the errand, `unchecked` if it was not probed. Throws ABORTED. */
export async function dial(ctx: Context, fleet: Fleet, errand: DialRequest): Promise<DialResults> {
  const { from, kubelets, pods, peers = [] } = errand;
  const answers = await run(ctx, fleet, errand);
  const tried = new Set(answers.paths.map(({ what, to }) => `${what} ${to}`));
  const unchecked = (what: ProbedConnection['what'], names: readonly string[]) =>
    names.flatMap((to): ProbedConnection[] =>
      tried.has(`${what} ${to}`) ? [] : [{ from, to, what, answer: 'unchecked' }],
    );
  const paths = [
    ...answers.paths,
    ...unchecked(
      'kubelet',
      kubelets.map(({ name }) => name),
    ),
    ...unchecked(
      'pod',
      pods.map(({ node }) => node),
    ),
    ...unchecked('tunnel', peers),
  ];
  return { ...answers, paths };
}

async function run(ctx: Context, fleet: Fleet, errand: DialRequest): Promise<DialResults> {
  const { from, kubelets, pods, tunnels } = errand;
  const nothing = { from, paths: [], suspects: [] };
  const { targets = [], command } = tunnels ?? {};
  if (kubelets.length + pods.length + targets.length === 0 && command === undefined) return nothing;
  // Where network policies apply to pods, only traffic from the machine itself is sure to be allowed.
  const isFromPods = fleet.spec.networking.cni === 'flannel' && pods.length > 0;
  const ofMachine = [...(isFromPods ? [] : pods.map(podTarget)), ...targets, ...kubelets.map(kubeletTarget)];
  const machine = fleet.machine(from);
  const probe = (some: readonly string[]) => shellJoin(probeArgv(machine, some, { durationMs: CONNECT_MS }));
  const inPod = probe(pods.map((pod) => `${podTarget(pod)} pod`));
  const fromPods = `dial_from_pods ${inPod} || ${probe(pods.map(podTarget))}`;
  const together = [
    dialFromPodsScript,
    ...(ofMachine.length > 0 ? [`${probe(ofMachine)} &`] : []),
    ...(command ? [`${shellJoin(command)} &`] : []),
    ...(isFromPods ? [fromPods] : []),
    'wait',
  ].join('\n');
  try {
    const { stdout } = await runScript(ctx, machine, together, [], { timeoutMs: 20_000 });
    const records = parseRows(stdout);
    return {
      from,
      paths: [...kubeletPaths(errand, records), ...podPaths(errand, records), ...(tunnels?.read(records) ?? [])],
      suspects: tunnels?.suspects?.(records) ?? [],
    };
  } catch (error) {
    if (hasCode(error, 'ABORTED')) throw error;
    return nothing;
  }
}

/** What probe-paths.pl says of a target: nothing if it was not probed, and one answer for each pod that tried. */
export function answersOf(records: Rows, target: string): readonly string[] {
  return records.filter((record) => record[1] === target).map(([answer = '']) => answer);
}

const kubeletTarget = ({ address }: MachineSpec): string => `${address} ${KUBELET_PORT}`;
const podTarget = ({ ip }: DnsPod): string => `${ip} ${DNS_PORT}`;

function kubeletPaths({ from, kubelets }: DialRequest, records: Rows): readonly ProbedConnection[] {
  return kubelets.flatMap((machine): ProbedConnection[] => {
    const [answer] = answersOf(records, kubeletTarget(machine));
    if (answer === undefined) return [];
    return [{ from, to: machine.name, what: 'kubelet', answer: answer === 'reached' ? answer : 'silent' }];
  });
}

function podPaths({ from, pods }: DialRequest, records: Rows): readonly ProbedConnection[] {
  if (records.some(([kind]) => kind === UNENTERED)) return [];
  return pods.flatMap((pod): ProbedConnection[] => {
    const ofMachine = answersOf(records, podTarget(pod));
    const ofPods = answersOf(records, `${podTarget(pod)} pod`);
    if (ofMachine.length + ofPods.length === 0) return [];
    const isThrough = (one: string) => (pod.isReady ? one === 'reached' : one !== 'silent');
    const deciding = ofPods.length > 0 ? ofPods : ofMachine;
    const answer = deciding.some(isThrough) ? 'reached' : ofMachine.some(isThrough) ? 'pods-only' : 'silent';
    return [{ from, to: pod.node, what: 'pod', answer, isIPv6: pod.ip.includes(':') || undefined }];
  });
}
