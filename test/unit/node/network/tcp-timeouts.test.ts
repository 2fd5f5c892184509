// tcpTimeouts: who gets them, and how a running cluster takes them.
import { describe, expect, it } from 'vitest';
import type { Toolbox } from '../../../../src/change/plan/toolbox.ts';
import { podRetrySteps } from '../../../../src/change/pod-network/new-pods.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { componentsOn, pathsOf } from '../../../../src/node/catalogue.ts';
import { filesOf, runsThere } from '../../../../src/node/component.ts';
import { clusterKubeletConfiguration } from '../../../../src/node/kubelet/kubelet.ts';
import { lostNodes } from '../../../../src/node/network/lost-nodes/lost-nodes.ts';
import { POD_RETRY_SCRIPT_PATH } from '../../../../src/node/network/pod-retry.ts';
import { podSysctls } from '../../../../src/node/network/pod-sysctls.ts';
import { retryRules } from '../../../../src/node/network/retry-rules.ts';
import { serviceRetry } from '../../../../src/node/network/service-retry.ts';
import { DEFAULTS } from '../../../../src/spec/defaults.ts';
import { clusterFileText } from '../../../../src/spec/export.ts';
import { demoSpec, renderClusterYaml } from '../../../../src/spec/init.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { planned, withFacts } from '../../change/up/scenario.ts';
import { machineOf, makeFacts } from '../helpers.ts';

const short = makeSpec({ overrides: { applicationFailover: 'fast' } });
const kernel = makeSpec({ overrides: { applicationFailover: 'fast', tcpTimeouts: 'kernel' } });
const titlesOn = (spec: ClusterSpec, observed: Parameters<typeof planned>[1]) =>
  planned(spec, observed).flatMap(({ machine, title }) => (machine === 'w1' ? title : []));

it('need the watch for lost nodes on workers, and API servers need it without them', () => {
  const own = { ...short, networking: { ...short.networking, cni: 'none' } } as const;
  const alone = makeSpec({ overrides: { tcpTimeouts: 'short' } });
  const hosts = [short, alone, kernel, makeSpec(), own].map((spec) =>
    ['cp1', 'w1'].filter((name) => runsThere(lostNodes, spec, machineOf(spec, name))).join(),
  );
  expect(hosts).toEqual(['cp1,w1', 'cp1,w1', 'cp1', 'cp1', '']);
});

it("let a pod set its own retries, beside the user's unsafe sysctls", () => {
  const kubelet = { allowedUnsafeSysctls: ['kernel.msg*'] };
  const allowed = [makeSpec(), kernel, { ...short, kubelet }].map(
    (spec) => clusterKubeletConfiguration(spec).allowedUnsafeSysctls,
  );
  expect(allowed).toEqual([undefined, ['net.ipv4.tcp_retries2'], ['kernel.msg*', 'net.ipv4.tcp_retries2']]);
});

it('stay off in an exported cluster.yaml', () => {
  expect(parseSpec(clusterFileText({ ...demoSpec(), tcpTimeouts: 'kernel' })).spec.tcpTimeouts).toBe('kernel');
});

describe('a running cluster', () => {
  it('gets and loses the watch outside any roll', async () => {
    expect(titlesOn(short, await healthyCluster(kernel))).toEqual([
      expect.stringMatching(/^write network rules \(4 files\), .*quorate-lost-nodes$/),
    ]);
    expect(titlesOn(kernel, await healthyCluster(short))).toEqual([
      expect.stringMatching(/restart quorate-service-retry, remove quorate-lost-nodes$/),
    ]);
  });

  it.each([
    ['all files', pathsOf(podSysctls)],
    ['the unit, after an interrupted run', pathsOf(podSysctls).slice(-1)],
  ])("loses an earlier version's sysctls of pods while it has %s", async (_what, paths) => {
    const before = withFacts(await healthyCluster(short), 'w1', ({ files }) => {
      const file = Object.values(files)[0] ?? expect.fail('no file');
      return { files: { ...files, ...Object.fromEntries(paths.map((path) => [path, file])) } };
    });
    expect(titlesOn(short, before)).toEqual(["give pods the kernel's TCP timeouts, remove quorate-tcp-timeouts"]);
  });
});

describe('the retry rules', () => {
  it('reset requests to the API only where another API server can take them', () => {
    const resets = [short, kernel, demoSpec({ single: true })].map((spec) => retryRules(spec).includes('tcp reset'));
    expect(resets).toEqual([true, false, false]);
  });

  it('stay loaded when a machine joins', () => {
    const files = (workers: number) => {
      const spec = demoSpec({ workers });
      const input = { spec, whole: spec, machine: machineOf(spec, 'worker1'), facts: makeFacts() };
      return filesOf(serviceRetry, input).map(({ content }) => content);
    };
    expect(files(3)).toEqual(files(2));
    expect(files(2).join()).not.toContain('PartOf=');
  });
});

describe('the retry rules with Cilium', () => {
  const withCilium = (kubeProxyReplacement: boolean): ClusterSpec => ({
    ...short,
    networking: { ...short.networking, cni: 'cilium', cilium: { ...DEFAULTS.cilium, kubeProxyReplacement } },
  });
  const fast = withCilium(false);
  const slow = { ...fast, applicationFailover: undefined };

  it('are in pods too, and need kube-proxy', () => {
    const retries = (spec: ClusterSpec) =>
      componentsOn(spec, machineOf(spec, 'w1')).flatMap(({ id }) => (id.endsWith('-retry') ? id : []));
    expect(retries(fast)).toEqual(['pod-retry', 'service-retry']);
    expect(retries(short)).toEqual(['service-retry']);
    expect(retries(withCilium(true))).toEqual([]);
    expect(retries(slow)).toEqual([]);
  });

  it("need no new pods if only the operator's script is missing", async () => {
    const before = withFacts(
      await healthyCluster(fast),
      'w1',
      ({ files: { [POD_RETRY_SCRIPT_PATH]: _, ...files } }) => ({ files }),
    );
    const step = podRetrySteps(fast, before, machineOf(fast, 'w1'))[0] ?? expect.fail('no step');
    expect((await step.explain?.(silentContext(), {} as Toolbox)) ?? []).toEqual([]);
  });

  it('reach a running cluster with a warning about its pods, and leave it again', async () => {
    const [step] = podRetrySteps(fast, await healthyCluster(slow), machineOf(fast, 'w1'));
    expect(step?.title).toContain('write retry rules for pods (5 files)');
    expect(await step?.explain?.(silentContext(), {} as Toolbox)).toEqual([
      { warning: expect.stringContaining('until they are replaced') },
    ]);
    expect(titlesOn(slow, await healthyCluster(fast))).toContain('remove quorate-pod-retry');
  });
});

it.each([
  ['flannel', []],
  ['cilium', []],
  ['cilium\n    cilium: { kubeProxyReplacement: true }', [expect.stringMatching(/not retried.*lease/)]],
  ['none', [expect.stringContaining('are not closed')]],
])('validate says what a fast failover with cni %j does not get', (cni, messages) => {
  const { warnings } = parseSpec(`${renderClusterYaml()}  networking:\n    cni: ${cni}\n  applicationFailover: fast\n`);
  expect(warnings.filter(({ path }) => path === 'spec.networking.cni').map(({ message }) => message)).toEqual(messages);
});
