// The alert about the fence watcher, for clusters that expect one.
import type { ClusterSpec } from '../../../spec/types.ts';
import { MACHINE_METRICS } from '../names.ts';
import type { AlertRule } from '../rules.ts';
import { alert } from './alert.ts';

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
  ];
}
