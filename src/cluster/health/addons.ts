// Whether the pods of quorate's add-ons run.

import { findByName } from '../../core/per-object.ts';
import { ifPresent, isPresent } from '../../core/reading.ts';
import { abbreviateNames } from '../../core/text.ts';
import { NODE_DNS } from '../../node/addons/coredns.ts';
import { MONITORING_NAMESPACE } from '../../node/addons/monitoring/names.ts';
import { type ClusterSpec, isNode } from '../../spec/types.ts';
import { apiUnavailable, type Condition, notApplicable, ok, type Summary } from '../findings/condition.ts';
import { broken, type Finding, failing, type Situation, type SituationRule } from '../findings/finding.ts';
import type { ConditionId } from '../findings/needs.ts';
import { hasJustStarted, isRecent } from '../findings/starting.ts';
import { manuallyJoinedNodes } from '../nodes/joined-by-hand.ts';
import { nodesWithoutNetwork } from '../nodes/without-network.ts';
import type { Observation } from '../observed.ts';
import type { ObservedKube } from '../observed-kube.ts';
import { lacksReadyReplicas, workloadKey } from '../pods/pod-trouble.ts';
import { missingObjects } from './objects.ts';

/** `lost`: number of unready nodes that were joined by hand. Their pods do not count. */
function shortOfPods(
  fails: ConditionId,
  workloads: ObservedKube['workloads'],
  { inspection }: Observation,
  lost = 0,
): readonly Finding[] {
  if (workloads.length === 0) return [failing(fails, 'not applied yet')];
  const isExcused = ({ kind, ready, desired }: ObservedKube['workloads'][number]) =>
    kind === 'DaemonSet' && desired > 0 && desired - ready <= lost;
  const short = workloads.filter((workload) => lacksReadyReplicas(workload) && !isExcused(workload));
  return short.map((workload) => {
    const { name, ready, desired } = workload;
    const subject = workloadKey(workload);
    const { reason, nodes = [] } = inspection?.workloads?.[subject] ?? {};
    const placed = nodes.flatMap((node) => node ?? []);
    // No machine explains a pod without a node.
    const machines = placed.length === nodes.length ? [...new Set(placed)] : [];
    return failing(fails, `${name} ${ready}/${desired}${reason === undefined ? '' : ` (${reason})`}`, machines, {
      subject,
    });
  });
}

const allReady = (workloads: ObservedKube['workloads']): Summary =>
  ok(workloads.map(({ name, ready }) => `${name} ${ready}`).join(', '));

const isMonitoring = ({ namespace }: ObservedKube['workloads'][number]): boolean => namespace === MONITORING_NAMESPACE;

function addonsThatCanRun(spec: ClusterSpec, observed: Observation): ObservedKube['workloads'] {
  const kube = ifPresent(observed.kube);
  return kube?.workloads.filter((workload) => !isMonitoring(workload) && canRun(spec, kube, workload)) ?? [];
}

const lacksNetwork = (spec: ClusterSpec, { kube }: Observation): boolean =>
  nodesWithoutNetwork(spec, ifPresent(kube)?.nodes).length > 0;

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
  find: (spec, observed) => {
    const { kube } = observed;
    if (!isPresent(kube)) return apiUnavailable('addons', kube);
    const lost = manuallyJoinedNodes(spec, observed).filter(({ name }) => !findByName(kube.nodes, name)?.ready).length;
    return [
      ...shortOfPods('addons', addonsThatCanRun(spec, observed), observed, lost),
      ...brokenAddons(spec, observed),
    ];
  },
  summarize: (spec, observed) => allReady(addonsThatCanRun(spec, observed)),
};

export const monitoringRunning: Condition = {
  id: 'monitoring',
  needsKubeOnly: true,
  title: 'Prometheus and Alertmanager run',
  find: (spec, observed) => {
    const { kube } = observed;
    if (!spec.monitoring.enabled) return [];
    if (!isPresent(kube)) return apiUnavailable('monitoring', kube);
    return lacksNetwork(spec, observed) ? [] : shortOfPods('monitoring', kube.workloads.filter(isMonitoring), observed);
  },
  summarize: (spec, observed) => {
    if (!spec.monitoring.enabled) return notApplicable('the cluster has no monitoring');
    if (lacksNetwork(spec, observed)) return notApplicable(NEEDS_NETWORK);
    return allReady(ifPresent(observed.kube)?.workloads.filter(isMonitoring) ?? []);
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
  find: (spec, observed) => {
    const { kube } = observed;
    if (!isPresent(kube)) return apiUnavailable('dns-spread', kube);
    const { state, detail } = dnsSpread.summarize(spec, observed);
    return state === 'ok' && new Set(kube.dnsNodes).size < 2 ? [failing('dns-spread', detail)] : [];
  },
  summarize: (spec, observed) => {
    if (spec.machines.filter(isNode).length < 2) return notApplicable('there is one node');
    if (lacksNetwork(spec, observed)) return notApplicable(NEEDS_NETWORK);
    return ok(`on ${[...new Set(ifPresent(observed.kube)?.dnsNodes)].join(', ') || 'no node'}`);
  },
};

export const NETWORK_AGENT = /^(kube-proxy|kube-flannel|cilium|calico-node)/;

function isNodeStarting(observed: Observation, name: string): boolean {
  const kubelet = observed.machines[name]?.facts?.units['kubelet.service'];
  return kubelet?.isQueued || (kubelet?.crashes === undefined && hasJustStarted(observed, name));
}

/** Add-ons whose pods do not run although all their objects exist. */
const brokenAddons: SituationRule = (spec, observed) => {
  const { kube, inspection } = observed;
  if (lacksNetwork(spec, observed)) return [];
  if (!isPresent(kube) || missingObjects(spec, observed).length > 0) return [];
  const cordoned = kube.nodes.filter(({ schedulable }) => !schedulable).map(({ name }) => name);
  return kube.workloads.filter(lacksReadyReplicas).flatMap((workload): Situation[] => {
    const trouble = inspection?.workloads?.[workloadKey(workload)];
    if (trouble === undefined) return [];
    const { name, namespace, kind, ready, desired } = workload;
    const nodes = trouble.nodes.flatMap((node) => node ?? []);
    const isPlaced = nodes.length === trouble.nodes.length && nodes.length >= Math.max(1, desired - ready);
    const isStarting =
      isRecent(observed, trouble.startingSinceMs) ||
      (isPlaced && nodes.every((node) => isNodeStarting(observed, node)));
    if (isStarting) return [];
    const isNetwork = kind === 'DaemonSet' && NETWORK_AGENT.test(name);
    const about = {
      id: 'addon-broken' as const,
      layer: isNetwork ? ('pod-network' as const) : ('add-ons' as const),
      // Where some of its pods run, the others may fail because of their nodes.
      where: { seenOn: isPlaced ? nodes : [], ...(isPlaced && ready > 0 && { machines: [...new Set(nodes)] }) },
      breaks: 'addons' as const,
      subject: workloadKey(workload),
      covers: name === 'coredns' ? [...broken('dns-spread'), ...(ready === 0 ? broken('service-access') : [])] : [],
      title: `${name} does not run (${ready} of ${desired})`,
      found: [trouble.reason, ...(nodes.length === 0 ? [] : [`not ready on ${abbreviateNames([...new Set(nodes)])}`])],
    };
    if (trouble.reason.includes('were unschedulable') && cordoned.length > 0)
      return [
        {
          ...about,
          kind: 'repair',
          does: 'uncordons these nodes',
          command: `quorate node uncordon ${cordoned.join(' ')}`,
        },
      ];
    return [
      {
        ...about,
        kind: 'inspect',
        does: 'shows the status and events of the workload',
        command: `quorate kubectl -n ${namespace} describe ${kind.toLowerCase()} ${name}`,
      },
    ];
  });
};
