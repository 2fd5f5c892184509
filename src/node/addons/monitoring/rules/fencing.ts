// The alerts about the fence watcher, for clusters that expect one.
import type { ClusterSpec } from '../../../../spec/types.ts';
import { MACHINE_METRICS } from '../names.ts';
import type { AlertRule } from '../rules.ts';
import { alert } from './alert.ts';

/** A control plane that the watcher does not reach keeps its old metrics. */
function reported(metric: string): string {
  return `max by (node) (${metric} == 1 and on (instance) time() - ${MACHINE_METRICS.fenceWatcherSeen} < 120)`;
}

export function fencingRules({ fencing }: ClusterSpec): readonly AlertRule[] {
  if (!fencing?.expectWatcher) return [];
  // Without any machine metrics, the watcher's cannot be seen either.
  const isVisible = `count(${MACHINE_METRICS.certificateNotAfter}) > 0`;
  return [
    alert('FenceWatcherDown', {
      severity: 'warning',
      for: '3m',
      expr: `time() - (max(${MACHINE_METRICS.fenceWatcherSeen}) or vector(0)) > 120 and on () ${isVisible}`,
      summary: 'No fence watcher is running',
      description:
        "Pods of StatefulSets on a dead node will wait for a person. Start with the log of quorate node fence --watch on the operator's host.",
      runbook: 'machine-down',
    }),
    alert('FenceCheckFailed', {
      severity: 'warning',
      for: '5m',
      expr: reported(MACHINE_METRICS.fenceCheckFailed),
      summary: 'The fence watcher cannot use a device or the login of {{ $labels.node }}',
      description: 'If the node dies, pods of its StatefulSets may wait for a person. Start with quorate status.',
      runbook: 'machine-down',
    }),
    alert('NodeCannotBeFenced', {
      severity: 'critical',
      for: '1m',
      expr: reported(MACHINE_METRICS.fenceImpossible),
      summary: '{{ $labels.node }} has failed, and the watcher cannot fence it',
      description:
        'Pods of its StatefulSets wait for a person. Make sure that the machine is off, then run quorate node fence {{ $labels.node }} --confirm {{ $labels.node }}',
      runbook: 'machine-down',
    }),
  ];
}
