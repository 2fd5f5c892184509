// Planned stops of API servers behind a load balancer that quorate cannot tell anything.
import { describe, expect, it } from 'vitest';
import { fileGroupInput } from '../../../../src/change/files/node-groups.ts';
import { bringBack } from '../../../../src/change/lifecycle/out-of-service.ts';
import { stopApi } from '../../../../src/change/lifecycle/stop-api.ts';
import { explainEarlyStop, leaveBalancer } from '../../../../src/change/load-balancers/external-balancer.ts';
import { applyChange } from '../../../../src/change/own/apply-change.ts';
import { machineChange } from '../../../../src/change/own/machine-change.ts';
import type { Toolbox } from '../../../../src/change/plan/toolbox.ts';
import { apiServerPod } from '../../../../src/node/control-plane/kube-apiserver.ts';
import { API_SERVER_MANIFEST } from '../../../../src/node/paths.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { recordingTools } from '../../../helpers/recording-tools.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';
import { machineOf, makeFacts } from '../../node/helpers.ts';
import { facing, outline } from '../up/scenario.ts';

skipPauses();

const ctx = recordingContext();
const external = (more: Partial<ClusterSpec> = {}, controlPlanes = 3): ClusterSpec =>
  makeSpec({ controlPlanes, overrides: { loadBalancer: { type: 'external' }, ...more } });
const slow = external({ loadBalancer: { type: 'external', detectionSeconds: 200 } });
const flagged = (value: string) => ({ apiServer: { extraArgs: { 'shutdown-delay-duration': value } } });

/** `server`: what the machine prints about its API server at that moment. */
function toolsFor(spec: ClusterSpec, server: (log: readonly string[]) => string, failed?: string) {
  const recorded = recordingTools(spec, (argv) => {
    if (argv[3] === 'running-api-server') return server(recorded.log);
    return argv[3] === 'own_pids' ? (server(recorded.log).split(' ')[0] ?? '') : '';
  });
  const probe = async () => (failed === undefined ? { ready: true } : { ready: false, failedChecks: [failed] });
  return { log: recorded.log, tools: { ...recorded.tools, probe } satisfies Toolbox };
}

/** The seconds that were waited for, as skipPauses counts them. */
async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const [start, realStart] = [Date.now(), performance.now()];
  await work();
  return Math.abs(Math.round((Date.now() - start - (performance.now() - realStart)) / 1000));
}

describe('the pod of an API server', () => {
  it.each([
    ["behind quorate's own load balancer", makeSpec(), '5s', undefined],
    ['behind an external one', external(), '30s', 55],
    ['behind a slow one', slow, '200s', 225],
    ['that is the only one', external({}, 1), '5s', undefined],
    ['with a delay in extraArgs', makeSpec({ overrides: flagged('1m10s') }), '1m10s', 95],
  ])('%s has its delay, and outlives it', (_what, spec, delay, grace) => {
    const pod = apiServerPod(spec, machineOf(spec, 'cp1'), makeFacts()).spec as Record<string, unknown>;
    expect(JSON.stringify(pod.containers)).toContain(`"--shutdown-delay-duration=${delay}"`);
    expect(pod.terminationGracePeriodSeconds).toBe(grace);
  });
});

describe('the next control plane', () => {
  const wait = (spec: ClusterSpec, components = ['kube-apiserver'], leaving: ClusterSpec['machines'] = []) => {
    const { tools } = toolsFor(spec, () => '');
    const kube = async () => ({ list: async () => ({ items: [] }) }) as never;
    const outage = { machine: machineOf(spec, 'cp1'), what: 'change', components };
    return secondsOf(() => bringBack(ctx, { ...tools, kube, fleet: { ...tools.fleet, leaving } }, outage));
  };

  it('waits for an external load balancer to notice a restarted API server', async () => {
    expect([await wait(external()), await wait(slow)]).toEqual([30, 200]);
  });

  it('also waits for the only API server that stays', async () => {
    expect(await wait(external({}, 1), undefined, external().machines.slice(1, 3))).toBe(30);
  });

  it("does not wait without a restart, or for quorate's own load balancers", async () => {
    expect([await wait(external(), ['kube-scheduler']), await wait(makeSpec())]).toEqual([0, 0]);
  });

  it('restarts or leaves only after a wait for control planes that have joined', async () => {
    const steps = async (sized: (count: number) => ClusterSpec) =>
      outline(sized(5), facing(sized(5), await healthyCluster(sized(3)))).filter((line) => line.startsWith('join-'));
    expect((await steps((count) => external({}, count))).at(-1)).toBe('join-control-planes: load-balancer-wait');
    expect((await steps((controlPlanes) => makeSpec({ controlPlanes }))).join()).not.toContain('wait');
  });
});

describe('a change of the API server and the kubelet', () => {
  /** The log of a change in which the old API server lives for 200 s after its manifest is gone. */
  async function roll(before: ClusterSpec): Promise<readonly string[]> {
    const spec = { ...before, apiServer: { extraArgs: { v: '3' } }, kubelet: { containerLogMaxFiles: 4 } };
    const input = fileGroupInput(spec, await healthyCluster(before), machineOf(spec, 'cp1')) ?? expect.fail('cp1');
    let endMs: number | undefined;
    const { tools, log } = toolsFor(spec, (done) => {
      if (done.includes(`cp1: rm -f ${API_SERVER_MANIFEST}`)) endMs ??= Date.now() + 200_000;
      if (endMs === undefined || Date.now() < endMs) return '7 200s';
      log.push('stopped');
      return '';
    });
    await applyChange(ctx, tools, input, machineChange(input) ?? expect.fail('a change'));
    return log.flatMap((line) => /^stopped$|stop kubelet|kubelet\/config\.yaml$/.exec(line) ?? []);
  }

  it('restarts the kubelet only when the old API server has ended', async () => {
    expect(await roll(slow)).toEqual(['stopped', 'stop kubelet', 'kubelet/config.yaml']);
  });
});

describe('the removal of an API server', () => {
  it.each([
    ['that is ready', undefined],
    ['that an interrupted run has left in its delay', 'shutdown'],
  ])('%s outwaits a long delay and kills nothing', async (_what, failed) => {
    const endMs = Date.now() + 200_000;
    const { tools, log } = toolsFor(slow, () => (Date.now() < endMs ? '7 200s' : ''), failed);
    await stopApi(ctx, tools, 'cp1', 'aside');
    expect(Date.now()).toBeGreaterThanOrEqual(endMs);
    expect(log.filter((line) => line.includes('signal_program'))).toEqual([]);
  });
});

describe('machines that shut down', () => {
  async function stop(spec: ClusterSpec, ...machines: readonly string[]) {
    const { tools, log } = toolsFor(spec, () => '7 30s');
    const apiServers = ['cp1', 'cp2', 'cp3'].map((machine) => ({ machine, ready: true }));
    const seconds = await secondsOf(() => leaveBalancer(ctx, tools.fleet, { apiServers }, machines));
    return {
      seconds,
      signalled: log.flatMap((line) => /^(\w+): sh -c .*kill -TERM .* terminate 7$/s.exec(line)?.[1] ?? []),
    };
  }

  it('let their API servers serve through the delay first', async () => {
    expect(await stop(external(), 'cp2', 'w1')).toEqual({ seconds: 30, signalled: ['cp2'] });
  });

  it("do not if no API server stays, or behind quorate's own load balancers", async () => {
    expect(await stop(external(), 'cp1', 'cp2', 'cp3')).toEqual({ seconds: 0, signalled: [] });
    expect(await stop(makeSpec(), 'cp2')).toEqual({ seconds: 0, signalled: [] });
  });
});

describe('a plan', () => {
  const explain = (spec: ClusterSpec, server: string) =>
    explainEarlyStop(ctx, toolsFor(spec, () => server).tools.fleet, 'cp1');

  it('warns of a running API server whose delay is too short', async () => {
    expect(await explain(external(), '7 5s')).toEqual([
      { warning: expect.stringMatching(/stops 5 s .* may need 30 s/) },
    ]);
    expect([
      await explain(external(), '7 30s'),
      await explain(external(), ''),
      await explain(makeSpec(), '7 5s'),
    ]).toEqual([[], [], []]);
  });
});
