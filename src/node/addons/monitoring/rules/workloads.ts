// The alert about replicas that stay on one node, because the other nodes returned later.
import { runsOrdinaryPods } from '../../../../spec/settings/eviction.ts';
import type { ClusterSpec } from '../../../../spec/types.ts';
import { JOBS } from '../names.ts';
import type { AlertRule } from '../rules.ts';
import { alert } from './alert.ts';

const KUBELET = `job="${JOBS.kubelet}"`;
/** The hash of a pod template has only these characters. */
const DEPLOYMENT_POD = '(.+)-[4-9bcdf]{6,10}-[a-z0-9]{5}';
/** Metrics do not show whether a Deployment is pinned to its node, so the alert must end by itself. */
const AFTER_START_SECONDS = 24 * 3600;

export function workloadRules({ machines }: ClusterSpec): readonly AlertRule[] {
  if (machines.filter(runsOrdinaryPods).length < 2) return [];
  // Without kube-state-metrics, this series tells which pods run on a node.
  const containers = `kubelet_container_log_filesystem_used_bytes{${KUBELET},pod=~"${DEPLOYMENT_POD}"}`;
  const pods = `label_replace(group by (namespace, pod, instance) (${containers}), "deployment", "$1", "pod", "${DEPLOYMENT_POD}")`;
  const byNode = `count by (namespace, deployment, instance) (${pods})`;
  return [
    alert('ReplicasOnOneNode', {
      severity: 'warning',
      for: '15m',
      expr: `${byNode} > 1
        and on (namespace, deployment) count by (namespace, deployment) (${byNode}) == 1
        and on () time() - max(process_start_time_seconds{${KUBELET}}) < ${AFTER_START_SECONDS}
        unless on () up{${KUBELET}} == 0`,
      summary: 'All pods of Deployment {{ $labels.namespace }}/{{ $labels.deployment }} run on {{ $labels.instance }}',
      description: 'Kubernetes does not move pods to a node that has returned. Start with: quorate up --rebalance.',
      runbook: 'replicas-on-one-node',
    }),
  ];
}
