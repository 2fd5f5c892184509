// For a problem without a known repair: the command that shows most about it. Pure.

import { kubectl } from '../../cluster/admission/admission-fix.ts';
import { inspectWith, type NextStep, onMachine, onMachines } from '../../cluster/advice/next-step.ts';
import type { ConditionId } from '../../cluster/findings/needs.ts';
import { hasJustStarted, isRecent } from '../../cluster/findings/starting.ts';
import type { ConditionProblem } from '../../cluster/findings/views.ts';
import type { Observation } from '../../cluster/observed.ts';
import { FIND_MACHINE } from '../../cluster/view/evidence.ts';
import { isPresent } from '../../core/reading.ts';
import { abbreviateNames } from '../../core/text.ts';
import { type ClusterSpec, loadBalancers } from '../../spec/types.ts';

const LOGS: Readonly<Partial<Record<ConditionId, string>>> = {
  'etcd-history': 'etcd',
  'etcd-quorum': 'etcd',
  'etcd-members': 'etcd',
  'etcd-leader': 'etcd',
  'api-servers': 'kube-apiserver',
  nodes: 'kubelet',
  kubelets: 'kubelet',
  'pod-starts': 'kubelet',
};

/** `problem`: the lowest one. Waiting is advised only while something starts. */
export function nextInspection(
  spec: ClusterSpec,
  observed: Observation,
  { condition, machines, subject }: ConditionProblem,
): NextStep {
  const reached = (name: string) => observed.machines[name]?.facts !== undefined;
  const own = machines.filter(reached);
  const candidates = own.length > 0 ? own : spec.machines.map(({ name }) => name).filter(reached);
  const isStarting = (name: string) =>
    hasJustStarted(observed, name) || isRecent(observed, observed.machines[name]?.facts?.manifestsChangedMs);
  const starting = candidates.filter(isStarting);
  if (starting.length > 0)
    return inspectWith(
      'quorate health --wait',
      `waits, because components on ${abbreviateNames(starting)} have only just started`,
    );
  const [machine] = candidates;
  if (machine === undefined || condition === 'machines') return FIND_MACHINE;
  if (condition === 'clocks')
    return inspectWith(onMachines(candidates, 'timedatectl'), 'shows whether the clock is synchronized');
  if (condition === 'certificates') return inspectWith('quorate certs list', 'shows when each certificate expires');
  if (condition === 'backups') return inspectWith('quorate backup list', 'shows the backups that exist');
  const component =
    LOGS[condition] ?? (condition === 'leases' || condition === 'control-plane-pods' ? subject : undefined);
  if (component !== undefined)
    return inspectWith(`quorate machine logs ${machine} --component ${component}`, 'shows its log');
  const [balancer] = [...observed.vipHolders, ...loadBalancers(spec).map(({ name }) => name)].filter(reached);
  const isOfEndpoint = ['vip', 'backends', 'endpoint', 'failover', 'owners-balancer'].includes(condition);
  if (isOfEndpoint || own.length > 0 || !isPresent(observed.kube)) {
    const which = isOfEndpoint ? ['-u', 'haproxy', '-u', 'nginx', '-u', 'keepalived'] : ['-p', 'warning'];
    const where = own[0] ?? (isOfEndpoint ? balancer : undefined) ?? machine;
    return inspectWith(
      onMachine(where, 'journalctl', ...which, '-n', '50', '--no-pager'),
      isOfEndpoint ? 'shows the log of the load balancer' : 'shows the warnings of the machine',
    );
  }
  return inspectWith(kubectl('events', '-A', '--types=Warning'), 'shows what Kubernetes has reported in the last hour');
}
