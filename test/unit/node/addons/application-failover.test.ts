// applicationFailover: what it changes, what it leaves alone, and who follows its timings.
import { describe, expect, it } from 'vitest';
import { keptTimings } from '../../../../src/change/up/node-timings.ts';
import { healthNotes } from '../../../../src/cluster/health/health.ts';
import type { KubeClient } from '../../../../src/cluster/kube/client.ts';
import { limitsFor } from '../../../../src/drills/judging/expectations.ts';
import { WORKER_SCENARIOS } from '../../../../src/drills/scenarios/workers.ts';
import { corednsObjects } from '../../../../src/node/addons/coredns.ts';
import { retryFlags } from '../../../../src/node/addons/gateway/retry.ts';
import { alertsOf } from '../../../../src/node/addons/monitoring/rules.ts';
import { controllerManagerExtraFlags } from '../../../../src/node/control-plane/leader-elected.ts';
import { clusterKubeletConfiguration } from '../../../../src/node/kubelet/kubelet.ts';
import { retryRules } from '../../../../src/node/network/retry-rules.ts';
import { demoSpec } from '../../../../src/spec/init.ts';
import { nodeLossOf, nodeTimingsOf, UPSTREAM_NODE_TIMINGS } from '../../../../src/spec/settings/node-timings.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { planned, withFacts } from '../../change/up/scenario.ts';

const plain = makeSpec();
const fast = makeSpec({ overrides: { applicationFailover: 'fast' } });

describe('node timings', () => {
  it("are short in a cluster from init, and so is the controller manager's lease", () => {
    expect(nodeLossOf(demoSpec())).toEqual({ graceSeconds: 17, tolerationSeconds: 20 });
    const more = {
      'node-monitor-grace-period': '17s',
      'node-monitor-period': '1s',
      'leader-elect-lease-duration': '12s',
    };
    expect(controllerManagerExtraFlags(fast)).toEqual({ ...controllerManagerExtraFlags(plain), ...more });
  });

  it('do not make kubelets write their Node more often', () => {
    expect(clusterKubeletConfiguration(fast)).toMatchObject({ nodeStatusReportFrequency: '5m' });
  });

  it("follow extraArgs, and the time factor up to upstream's values", () => {
    const apiServer = { extraArgs: { 'default-unreachable-toleration-seconds': '90' } };
    expect(nodeLossOf({ ...fast, apiServer, timeFactor: 2 })).toEqual({ graceSeconds: 34, tolerationSeconds: 90 });
    expect(nodeTimingsOf({ ...fast, timeFactor: 20 })).toEqual(UPSTREAM_NODE_TIMINGS);
  });

  it('move the limits of drills, and the alert for a dead worker', () => {
    const expects = WORKER_SCENARIOS[0]?.expects ?? [];
    expect(expects.map((one) => limitsFor(one, 'default').atMost)).toEqual([60_000, 420_000, 65_000, 150_000]);
    expect(expects.map((one) => limitsFor(one, 'default', nodeLossOf(fast)).atMost)).toEqual([
      27_000, 107_000, 32_000, 150_000,
    ]);
    expect([plain, fast].map((spec) => alertsOf(spec).find(({ alert }) => alert === 'MachineDown')?.for)).toEqual([
      '5m',
      '2m',
    ]);
  });
});

describe('the plan for a running cluster', () => {
  const pod = (name: string, tolerationSeconds?: number, phase = 'Running') => ({
    metadata: { name, namespace: 'shop' },
    spec: { containers: [{ name }], tolerations: [{ key: 'node.kubernetes.io/unreachable', tolerationSeconds }] },
    status: { phase },
  });
  const items = [
    pod('kube-apiserver'),
    pod('kube-controller-manager'),
    pod('web', 300),
    pod('own', 900),
    pod('job', 300, 'Succeeded'),
  ];
  const kube = { list: async () => ({ items }) } as unknown as KubeClient;

  it('names the pods and nodes that keep the former timings', async () => {
    expect(await keptTimings(kube, nodeLossOf(fast), ['guest'])).toEqual([
      { warning: expect.stringContaining('NotReady after 17 s: guest') },
      { warning: expect.stringMatching(/1 existing pod stays 300 s .*: shop\/web$/) },
      'pod shop/web keeps its toleration of 300 s',
    ]);
    expect(await keptTimings(kube, nodeLossOf(plain), ['guest'])).toEqual([]);
  });

  it('drains no node, and removes everything on the way back', async () => {
    expect(JSON.stringify(planned(fast, await healthyCluster(plain)))).not.toContain('drain');
    const back = JSON.stringify(planned(plain, await healthyCluster(fast)));
    expect(back).toContain('DaemonSet coredns-node');
    expect(back).toContain('quorate-service-retry');
  });
});

describe('the retry rules', () => {
  it("keep kube-proxy's conntrack timeouts", () => {
    expect(retryRules(fast)).toContain('{ syn_sent: 1, established: 86400, close_wait: 3600 }');
    const conntrack = { tcpEstablishedTimeout: '0s', tcpCloseWaitTimeout: '2m' };
    expect(retryRules({ ...fast, kubeProxy: { conntrack } })).toContain('{ syn_sent: 1, close_wait: 120 }');
  });

  it('are restored after a flush, and only mentioned where the kernel refuses them', async () => {
    const healthy = await healthyCluster(fast);
    const refused = withFacts(healthy, 'w1', ({ tables }) => ({
      tables: tables?.filter((one) => !one.endsWith('retry')),
    }));
    const flushed = withFacts(refused, 'w1', () => ({ alteredTables: ['inet quorate_retry'] }));
    const notes = [healthy, refused, flushed].map((seen) =>
      healthNotes(fast, seen).some(({ id }) => id === 'service-retry'),
    );
    expect(notes).toEqual([false, true, false]);
    expect(planned(fast, refused)).toEqual([]);
    expect(planned(fast, flushed)).toMatchObject([{ machine: 'w1', title: 'restart quorate-service-retry' }]);
  });
});

it('adds no CoreDNS pod to a single node', () => {
  const hasDaemonSet = (single: boolean) =>
    corednsObjects(demoSpec({ single })).some(({ kind }) => kind === 'DaemonSet');
  expect([true, false].map(hasDaemonSet)).toEqual([false, true]);
});

it("names no middleware that the user's file provider would lack", () => {
  expect(retryFlags(fast, ['web'])).toContain('--entrypoints.web.http.middlewares=retry@file');
  expect(retryFlags({ ...fast, traefik: { extraArgs: { 'Providers.File.filename': '/x' } } }, ['web'])).toEqual([]);
});
