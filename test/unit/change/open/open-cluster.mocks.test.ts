// A change that starts right after a machine has died waits out etcd's election, and nothing else.
import { expect, it, vi } from 'vitest';
import { observeWithRetries } from '../../../../src/change/open/open-cluster.ts';
import { observe } from '../../../../src/cluster/observe/observe.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { createFleet } from '../../../../src/machines/fleet.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import { API_DOWN, healthyCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

vi.mock('../../../../src/cluster/observe/observe.ts', () => ({ observe: vi.fn() }));
vi.mock('../../../../src/core/time/wait.ts', async (original) => ({ ...(await original<object>()), sleep: vi.fn() }));

const CASES = [
  [['cp3'], { timedOut: true }, 2],
  [['cp3'], { failedChecks: ['etcd', 'etcd-readiness'] }, 2],
  [['cp3'], { detail: 'connection refused' }, 1],
  [['cp2', 'cp3'], { timedOut: true }, 1],
  [[], { timedOut: true }, 1],
] as const;

it.each(['machine', 'etcd'].flatMap((what) => CASES.map((row) => [what, ...row] as const)))(
  'with a dead %s on %j and %j from the API servers, observes %i times',
  async (what, dead, probe, times) => {
    const spec = makeSpec({ controlPlanes: 3, workers: 0 });
    const healthy = await healthyCluster(spec);
    const gone = dead.map((name: string) => {
      const facts = { ...healthy.machines[name]?.facts, running: ['kube-apiserver'] };
      return [name, what === 'etcd' ? { name, state: 'running', facts } : { name, state: 'unreachable' }];
    });
    const apiServers = healthy.apiServers.map(({ machine }) => ({ machine, ready: false, ...probe }));
    const machines = { ...healthy.machines, ...Object.fromEntries(gone) };
    vi.mocked(observe).mockReset().mockResolvedValue(healthy);
    vi.mocked(observe).mockResolvedValueOnce({ ...healthy, machines, apiServers, kube: API_DOWN });
    await observeWithRetries(
      silentContext(),
      createFleet(spec, () => createFakeDriver({ power: 'running' })),
    );
    expect(observe).toHaveBeenCalledTimes(times);
  },
);
