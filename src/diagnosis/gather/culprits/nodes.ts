// Why the scheduler places a pod nowhere: the nodes that it is meant for are closed or full, or the fault is its own.

import { CORDONED, meets, meetsTerms, requirementsOf, tolerates } from '../../../assess/model/scheduler/selectors.ts';
import type { Taint } from '../../../assess/recording.ts';
import { kubectl } from '../../../cluster/admission/admission-fix.ts';
import { inspectWith, repairWith, repairWithUp } from '../../../cluster/advice/next-step.ts';
import { isFenced } from '../../../cluster/fencing/fence.ts';
import type { V1Pod } from '../../../cluster/kube/api-types.ts';
import { type KubeClient, unlessMissing } from '../../../cluster/kube/client.ts';
import { staleLeases } from '../../../cluster/observe/lease-holders.ts';
import type { ObservedNode } from '../../../cluster/observed-kube.ts';
import { claimsOf } from '../../../cluster/volumes/volumes.ts';
import { findByName } from '../../../core/per-object.ts';
import { ifPresent } from '../../../core/reading.ts';
import { abbreviateNames } from '../../../core/text.ts';
import { nodeTaints } from '../../../node/kubelet/node-labels.ts';
import type { Culprit } from '../../reports/types.ts';
import type { Found, Inquiry } from './inquiry.ts';

interface Candidate extends ObservedNode {
  /** The taints that keep the pod away. Those of node conditions are left out: they have findings of their own. */
  readonly taints: readonly Taint[];
  /** It matches the pod only with the labels that cluster.yaml gives it. */
  readonly lacksLabels: boolean;
  readonly isFenced: boolean;
}

/** The Ready nodes on which the pod could run, if they were as cluster.yaml says. */
async function candidatesFor({ kube, spec, observed, subject: { pod = {} } }: Inquiry): Promise<readonly Candidate[]> {
  const { nodeSelector, affinity, tolerations } = pod.spec ?? {};
  const required = [
    affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution,
    ...(await pinsOf(kube, pod)),
  ];
  const matches = (name: string, labels: ObservedNode['labels']) =>
    meets(labels, requirementsOf({ matchLabels: nodeSelector })) &&
    required.every((one) => one === undefined || meetsTerms({ name, labels }, one.nodeSelectorTerms));
  return (ifPresent(observed.kube)?.nodes ?? []).flatMap((node): Candidate[] => {
    const machine = findByName(spec.machines, node.name);
    const isReserved = machine !== undefined && !tolerates(nodeTaints(machine), tolerations);
    if (!node.ready || isReserved || !matches(node.name, { ...node.labels, ...machine?.labels })) return [];
    const taints = node.taints.filter(
      (one) => !one.key.startsWith('node.kubernetes.io/') && !tolerates([one], tolerations),
    );
    const schedulable = (node.schedulable || tolerates([CORDONED], tolerations)) && !isFenced(node);
    return [{ ...node, schedulable, taints, isFenced: isFenced(node), lacksLabels: !matches(node.name, node.labels) }];
  });
}

/** The node affinities of the pod's bound volumes. */
function pinsOf(kube: KubeClient, pod: V1Pod) {
  return Promise.all(
    claimsOf(pod).map(async (key) => {
      const [namespace = '', name = ''] = key.split('/');
      const volume = (await unlessMissing(kube.get('PersistentVolumeClaim', { namespace, name })))?.spec?.volumeName;
      const bound = volume ? await unlessMissing(kube.get('PersistentVolume', { name: volume })) : undefined;
      return bound?.spec?.nodeAffinity?.required;
    }),
  );
}

const namesOf = (nodes: readonly Candidate[]): readonly string[] => nodes.map(({ name }) => name);
const listed = (nodes: readonly Candidate[]): string => `node ${abbreviateNames(namesOf(nodes))}`;

/** The open nodes are full, or have a replica already. */
const NEEDS_ANOTHER_NODE = /Insufficient|Too many pods|anti-affinity|topology spread|free ports/;

/** Undefined if the pod asks for what no node is meant to have, or if a run has its node out of service. */
export async function closedNodes(inquiry: Inquiry): Found {
  const nodes = await candidatesFor(inquiry);
  if (nodes.length === 0 || nodes.some(({ cordonedFor }) => cordonedFor)) return undefined;
  const untainted = nodes.filter(({ taints }) => taints.length === 0);
  const open = untainted.filter(({ schedulable }) => schedulable);
  const closed = untainted.filter(({ schedulable }) => !schedulable);
  const { message } = inquiry.claim;
  const hasOpenNode = open.some(({ lacksLabels }) => !lacksLabels);
  if (hasOpenNode && (closed.length === 0 || !NEEDS_ANOTHER_NODE.test(message))) return fullNodes(message);
  if (!hasOpenNode && open.length > 0)
    return { object: listed(open), state: 'lacks labels of cluster.yaml', ...repairWithUp('restores the labels') };
  const fenced = closed.find((one) => one.isFenced);
  if (fenced)
    return {
      object: listed([fenced]),
      state: 'runs, but is still fenced',
      ...repairWith(`quorate node unfence ${fenced.name}`, 'lets pods run there again'),
    };
  if (closed.length === 0) return strayTaints(inquiry, nodes);
  return {
    object: listed(closed),
    state: 'is cordoned, and no other node can take the pod',
    ...repairWith(
      `quorate node uncordon ${namesOf(closed).join(' ')}`,
      'lets pods run there again; do it once the maintenance is over',
    ),
  };
}

function strayTaints({ subject: { pod } }: Inquiry, nodes: readonly Candidate[]): Culprit {
  const taintsOf = (node?: Candidate) => (node?.taints ?? []).map(({ key, effect }) => `${key}:${effect}`);
  const taints = taintsOf(nodes[0]);
  const same = nodes.filter((node) => taints.every((taint) => taintsOf(node).includes(taint)));
  const about = { object: `the taint ${taints.join(', ')}`, state: 'keeps the pod off every node that it can use' };
  // A pod that selects special nodes is expected to tolerate their taints.
  if (
    pod?.spec?.affinity?.nodeAffinity ||
    Object.keys(pod?.spec?.nodeSelector ?? {}).some((key) => !OF_PLATFORM.test(key))
  )
    return {
      ...about,
      isOfWorkload: true,
      ...inspectWith(kubectl('describe', 'node', same[0]?.name ?? ''), 'shows the taint; tolerate it, or remove it'),
    };
  const command = kubectl('taint', 'node', ...namesOf(same), ...taints.map((taint) => `${taint}-`));
  return { ...about, ...repairWith(command, 'removes it; if somebody intended it, add a toleration instead') };
}

const OF_PLATFORM = /^kubernetes\.io\/(os|arch)$/;

function fullNodes(message: string): Culprit | undefined {
  if (message.includes('Too many pods'))
    return {
      object: 'nodes',
      state: 'have reached their limit of pods',
      ...inspectWith(
        kubectl('get', 'pods', '-A', '-o', 'wide', '--sort-by=.spec.nodeName'),
        'shows what fills them; delete pods, add a node, or raise kubelet.maxPods',
      ),
    };
  const resource = /Insufficient ([\w./-]*\w)/.exec(message)?.[1];
  if (resource === undefined) return undefined;
  return {
    object: `the request for ${resource}`,
    state: 'fits on no node',
    isOfWorkload: true,
    ...inspectWith(kubectl('describe', 'nodes'), 'shows what is requested of each node; request less, or add a node'),
  };
}

/** A scheduler without a leader has a finding of its own. */
export function idleScheduler({ observed }: Inquiry): Culprit | undefined {
  const holder = ifPresent(observed.kube)?.leases['kube-scheduler']?.holder;
  if (!holder || 'kube-scheduler' in staleLeases(observed)) return undefined;
  const step =
    holder in observed.machines
      ? inspectWith(`quorate machine logs ${holder} --component kube-scheduler`, 'shows its log')
      : inspectWith(kubectl('-n', 'kube-system', 'describe', 'lease', 'kube-scheduler'), 'shows who holds the Lease');
  return { object: `the leader, ${holder},`, state: 'has not tried a pod for a minute', ...step };
}
