// A worker that leaves the cluster while it runs a database.
import { describe, expect, it } from 'vitest';
import { retireSteps } from '../../../../src/change/lifecycle/retire.ts';
import { backendOf } from '../../../../src/change/up/backends.ts';
import type { QuorateError } from '../../../../src/core/errors.ts';
import { sleep } from '../../../../src/core/time/wait.ts';
import { machinesOf } from '../../../../src/spec/types.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { SimulatedApi } from '../../../helpers/simulated-cluster/api.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';
import { toolsOn, WORKERS } from '../applications/scene.ts';

skipPauses();

const withDatabase = (startMs: number) =>
  new SimulatedApi(WORKERS, [{ name: 'db', kind: 'StatefulSet', nodes: ['w1'], startMs }]);

function loseKubelet(api: SimulatedApi): void {
  Object.assign(api.nodes.w1?.status ?? {}, { conditions: [{ type: 'Ready', status: 'Unknown' }] });
}

/** Runs the steps of a plan that was made while w1 was Ready. */
async function retire(api: SimulatedApi, isReplaced: boolean) {
  const { ctx, tools: some } = toolsOn(api, { timeout: '1m' });
  const { spec } = some.fleet;
  const observed = await healthyCluster(spec);
  const tools = { ...some, observe: async () => observed };
  const wipe = async () => api.log.push('w1: wipe') > 0;
  const backend = { ...backendOf(spec), wipe: { ...backendOf(spec).wipe, run: wipe } };
  const steps = machinesOf(spec, 'worker')
    .slice(0, 1)
    .flatMap((machine) => retireSteps(spec, observed, backend, { machine, why: '', isReplaced }));
  const run = async () => {
    for (const step of steps) await step.run(ctx, tools);
  };
  const code = await run().catch((error: QuorateError) => error.code ?? error);
  // For an evicted pod to end, and to start elsewhere.
  await sleep(5_000, ctx);
  const warnings = ctx.events.flatMap((event) => (event.code === 'warning' ? event.data.text : []));
  return { code, isDeleted: api.log.includes('w1: delete Node'), warnings };
}

describe.each([
  ['replaced', true],
  ['removed', false],
])('a worker that is %s', (_what, isReplaced) => {
  it('loses its Node, which frees its pods, if it dies during the drain', async () => {
    const api = withDatabase(0);
    api.onChange = (line) => line === 'evict db-0' && loseKubelet(api);
    const { code, isDeleted, warnings } = await retire(api, isReplaced);
    expect([code, isDeleted, api.apps.nodesOf('db')]).toEqual([undefined, true, 'w2']);
    // The pod outlives its kubelet.
    expect(api.log.filter((line) => /wipe|delete (Node|db-0)/.test(line))[0]).toBe('w1: wipe');
    expect(warnings).toContain('not waiting for the workloads of w1: the node is not Ready');
  });

  it('keeps its Node until its database is ready, and loses it in the next run if it has died', async () => {
    const api = withDatabase(3_600_000);
    expect(await retire(api, isReplaced)).toMatchObject({ code: 'APPLICATIONS_NOT_READY', isDeleted: false });
    loseKubelet(api);
    expect(await retire(api, isReplaced)).toMatchObject({ code: undefined, isDeleted: true });
  });
});

it('a wipe that comes before its step deletes no volume that nobody gave up', async () => {
  const api = withDatabase(0);
  const onW1 = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['w1'] }] };
  const spec = {
    claimRef: { namespace: 'shop', name: 'cache' },
    hostPath: { path: '/var/lib/kubelet/cache' },
    nodeAffinity: { required: { nodeSelectorTerms: [onW1] } },
  };
  api.objects.add({ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: 'cache' }, spec });
  api.onChange = (line) => line === 'evict db-0' && loseKubelet(api);
  expect(await retire(api, false)).toMatchObject({ code: 'CONFIRMATION_NEEDED', isDeleted: false });
  expect(api.log).not.toContain('w1: wipe');
});
