import { MACHINE_METRICS } from '../../../src/node/monitoring/names.ts';
import type { AlertCase } from './case.ts';
import { always, HEALTHY } from './healthy.ts';

const [first = '', ...others] = Object.keys(HEALTHY).filter((key) => key.startsWith(MACHINE_METRICS.fenceWatcherSeen));
const stale = (keys: readonly string[]) => Object.fromEntries(keys.map((key) => [key, always(0)]));

export const FENCING_CASES: readonly AlertCase[] = [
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
