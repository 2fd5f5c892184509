import { MACHINE_METRICS } from '../../../src/node/addons/monitoring/names.ts';
import type { AlertCase } from './case.ts';
import { always, HEALTHY } from './healthy.ts';

const [first = '', ...others] = Object.keys(HEALTHY).filter((key) => key.startsWith(MACHINE_METRICS.fenceWatcherSeen));
const stale = (keys: readonly string[]) => Object.fromEntries(keys.map((key) => [key, always(0)]));

function ofW1(alert: string, metric: string, firesAt: string, summary: string): AlertCase {
  const when = { [first.replace(/^\w+\{/, `${metric}{node="w1",`)]: always(1) };
  // The watcher has not reached this control plane for an hour.
  const quietWhen = { ...when, [first]: always(-3600) };
  return { alert, when, firesAt, fires: [{ labels: { node: 'w1' }, summary }], quietWhen };
}

export const FENCING_CASES: readonly AlertCase[] = [
  ofW1(
    'FenceCheckFailed',
    MACHINE_METRICS.fenceCheckFailed,
    '5m',
    'The fence watcher cannot use a device or the login of w1',
  ),
  ofW1('NodeCannotBeFenced', MACHINE_METRICS.fenceImpossible, '1m', 'w1 has failed, and the watcher cannot fence it'),
  {
    alert: 'FenceWatcherDown',
    when: stale([first, ...others]),
    // None has ever run.
    orWhen: Object.fromEntries([first, ...others].map((key) => [key, '_x240'])),
    firesAt: '5m15s',
    fires: [{ summary: 'No fence watcher is running' }],
    // The watcher reaches only one control plane.
    quietWhen: stale(others),
  },
];
