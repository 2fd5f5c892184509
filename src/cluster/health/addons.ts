// Whether the pods of quorate's add-ons run.

import { findByName } from '../../core/per-object.ts';
import { ifPresent, isPresent } from '../../core/reading.ts';
import { NODE_DNS } from '../../node/addons/coredns.ts';
import { MONITORING_NAMESPACE } from '../../node/addons/monitoring/names.ts';
import { type ClusterSpec, isNode } from '../../spec/types.ts';
import {
  apiUnavailable,
  type Condition,
  type ConditionResult,
  expectNoProblems,
  failed,
  notApplicable,
  ok,
  type Problem,
} from '../findings/condition.ts';
import { manuallyJoinedNodes } from '../nodes/joined-by-hand.ts';
import { nodesWithoutNetwork } from '../nodes/without-network.ts';
import type { ClusterInspection } from '../observe/inspect-cluster.ts';
import type { ObservedKube } from '../observed-kube.ts';
import { lacksReadyReplicas, workloadKey } from '../pods/pod-trouble.ts';

/** `lost`: number of unready nodes that were joined by hand. Their pods do not count. */
function allReady(
  workloads: ObservedKube['workloads'],
  inspection: ClusterInspection | undefined,
  lost = 0,
): ConditionResult {
  const isExcused = ({ kind, ready, desired }: ObservedKube['workloads'][number]) =>
    kind === 'DaemonSet' && desired > 0 && desired - ready <= lost;
  const short = workloads.filter((workload) => lacksReadyReplicas(workload) && !isExcused(workload));
  const problems = short.map((workload): Problem => {
    const { name, ready, desired } = workload;
    const subject = workloadKey(workload);
    const { reason, nodes = [] } = inspection?.workloads?.[subject] ?? {};
    const placed = nodes.flatMap((node) => node ?? []);
    return {
      text: `${name} ${ready}/${desired}${reason === undefined ? '' : ` (${reason})`}`,
      // No machine explains a pod without a node.
      machines: placed.length === nodes.length ? [...new Set(placed)] : [],
      subject,
    };
  });
  if (workloads.length === 0) return failed('not applied yet');
  return expectNoProblems(problems, workloads.map(({ name, ready }) => `${name} ${ready}`).join(', '));
}

const NEEDS_NETWORK = 'needs the pod network';

/** Only DaemonSets on the host network start without a pod network. */
function canRun(
  spec: ClusterSpec,
  { nodes }: ObservedKube,
  { kind, name }: ObservedKube['workloads'][number],
): boolean {
  return (kind === 'DaemonSet' && name !== NODE_DNS.metadata.name) || nodesWithoutNetwork(spec, nodes).length === 0;
}

export const workloadsReady: Condition = {
  id: 'addons',
  needsKubeOnly: true,
  title: 'the pods of all add-ons run',
  part: 'dns',
  whyNotOurs: (_, { kube }) =>
    ifPresent(kube)?.workloads.length === 0 ? 'the cluster has none that quorate knows' : undefined,
  check: (spec, observed) => {
    const { kube, inspection } = observed;
    if (!isPresent(kube)) return apiUnavailable(kube);
    return allReady(
      kube.workloads.filter((workload) => workload.namespace !== MONITORING_NAMESPACE && canRun(spec, kube, workload)),
      inspection,
      manuallyJoinedNodes(spec, observed).filter(({ name }) => !findByName(kube.nodes, name)?.ready).length,
    );
  },
};

export const monitoringRunning: Condition = {
  id: 'monitoring',
  needsKubeOnly: true,
  title: 'Prometheus and Alertmanager run',
  check: (spec, { kube, inspection }) => {
    if (!spec.monitoring.enabled) return notApplicable('the cluster has no monitoring');
    if (!isPresent(kube)) return apiUnavailable(kube);
    if (nodesWithoutNetwork(spec, kube.nodes).length > 0) return notApplicable(NEEDS_NETWORK);
    return allReady(
      kube.workloads.filter(({ namespace }) => namespace === MONITORING_NAMESPACE),
      inspection,
    );
  },
};

export const dnsSpread: Condition = {
  id: 'dns-spread',
  needsKubeOnly: true,
  title: 'CoreDNS is spread over nodes',
  part: 'dns',
  // Where kubeadm places the pods, a note says it.
  whyNotOurs: ({ state, detail }, { kube }) =>
    isPresent(kube) && state === 'failed' ? `${detail}; quorate does not place these pods` : undefined,
  check: (spec, { kube }) => {
    if (!isPresent(kube)) return apiUnavailable(kube);
    if (spec.machines.filter(isNode).length < 2) return notApplicable('there is one node');
    if (nodesWithoutNetwork(spec, kube.nodes).length > 0) return notApplicable(NEEDS_NETWORK);
    const nodes = new Set(kube.dnsNodes);
    const text = `on ${[...nodes].join(', ') || 'no node'}`;
    return nodes.size >= 2 ? ok(text) : failed(text);
  },
};
