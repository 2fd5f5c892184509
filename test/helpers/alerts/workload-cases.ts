import type { AlertCase } from './case.ts';
import { always, containerLog, NEVER, powerOff } from './healthy.ts';

const moved = {
  [containerLog('w2', 'web-5d8f7c9b64-w2xxx')]: NEVER,
  [containerLog('w1', 'web-5d8f7c9b64-moved')]: always(4096),
};

export const WORKLOAD_CASES: readonly AlertCase[] = [
  {
    alert: 'ReplicasOnOneNode',
    when: moved,
    firesAt: '15m',
    fires: [
      {
        labels: { namespace: 'shop', deployment: 'web', instance: 'w1' },
        summary: 'All pods of Deployment shop/web run on w1',
      },
    ],
    // The other worker has not returned.
    quietWhen: { ...powerOff('w2'), ...moved },
  },
];
