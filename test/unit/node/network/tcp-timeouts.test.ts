// tcpTimeouts: who gets them, and how a running cluster takes them.
import { describe, expect, it } from 'vitest';
import { extraCniPlugins } from '../../../../src/artifacts/catalog.ts';
import type { Toolbox } from '../../../../src/change/plan/toolbox.ts';
import { podRetrySteps } from '../../../../src/change/pod-network/new-pods.ts';
import { tcpTimeoutSteps } from '../../../../src/change/pod-network/tcp-timeouts.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { componentsOn } from '../../../../src/node/catalogue.ts';
import { filesOf } from '../../../../src/node/component.ts';
import { clusterKubeletConfiguration } from '../../../../src/node/kubelet/kubelet.ts';
import { POD_RETRY_SCRIPT_PATH } from '../../../../src/node/network/pod-retry.ts';
import { retryRules } from '../../../../src/node/network/retry-rules.ts';
import { serviceRetry } from '../../../../src/node/network/service-retry.ts';
import { DEFAULTS } from '../../../../src/spec/defaults.ts';
import { clusterFileText } from '../../../../src/spec/export.ts';
import { demoSpec, renderClusterYaml } from '../../../../src/spec/init.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import { SHORT_TCP_SYSCTLS } from '../../../../src/spec/network/tcp-timeouts.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { planned, withFacts } from '../../change/up/scenario.ts';
import { machineOf, makeFacts } from '../helpers.ts';

const TUNING = '/opt/cni/bin/tuning';
const short = makeSpec({ overrides: { applicationFailover: 'fast' } });
const kernel = makeSpec({ overrides: { applicationFailover: 'fast', tcpTimeouts: 'kernel' } });
const titlesOn = (spec: ClusterSpec, observed: Parameters<typeof planned>[1]) =>
  planned(spec, observed).flatMap(({ machine, title }) => (machine === 'w1' ? title : []));

it('outlast an outage of 10 s, and end within 30 s', () => {
  const value = (name: string) => Number(SHORT_TCP_SYSCTLS[`net.ipv4.tcp_${name}`] ?? 9);
  const retransmission = (number: number) => 0.2 * (2 ** number - 1);
  expect(retransmission(value('retries2'))).toBeGreaterThan(12);
  expect(retransmission(value('retries2') + 1)).toBeLessThan(29);
  expect((value('keepalive_probes') - 1) * value('keepalive_intvl')).toBeGreaterThan(12);
  expect(value('keepalive_time') + value('keepalive_probes') * value('keepalive_intvl')).toBeLessThan(29);
});

it('need the plugin only where they apply', () => {
  const own = { ...short, networking: { ...short.networking, cni: 'none' } } as const;
  const alone = makeSpec({ overrides: { tcpTimeouts: 'short' } });
  const needs = [demoSpec(), alone, kernel, makeSpec(), own].map((spec) =>
    extraCniPlugins(spec).every(({ name }) => name !== 'tuning'),
  );
  expect(needs).toEqual([true, true, false, false, false]);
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
  const withoutPlugin = async () =>
    withFacts(await healthyCluster(kernel), 'w1', ({ binaries: { [TUNING]: _, ...binaries } }) => ({ binaries }));

  it('gets the plugin before its configuration, outside any roll, and is told about its pods', async () => {
    const before = await withoutPlugin();
    expect(titlesOn(short, before)).toEqual([
      'write retry rules for Services (1 file), restart quorate-service-retry',
      'install 1 binary (tuning)',
      expect.stringContaining('write TCP timeouts for pods (4 files)'),
    ]);
    const step = tcpTimeoutSteps(short, before, machineOf(short, 'w1')).at(-1);
    expect(await step?.explain?.(silentContext(), {} as Toolbox)).toEqual([
      { warning: expect.stringContaining('running pods keep their TCP timeouts') },
    ]);
  });

  it('is left as it is while no source has the plugin', async () => {
    const steps = tcpTimeoutSteps(short, await withoutPlugin(), machineOf(short, 'w1'));
    // Without a fleet, a step that touched the machine would throw.
    const tools = { artifacts: async () => [] } as unknown as Toolbox;
    expect(await Promise.all(steps.map(({ run }) => run(silentContext(), tools)))).toEqual([undefined, undefined]);
  });

  it('loses the configuration and keeps the plugin', async () => {
    expect(titlesOn(kernel, await healthyCluster(short))).toEqual([
      'write retry rules for Services (1 file), restart quorate-service-retry',
      'remove quorate-tcp-timeouts',
    ]);
  });

  it('gets a deleted plugin back, with or without the timeouts', async () => {
    const titles = async (spec: ClusterSpec) =>
      titlesOn(
        spec,
        withFacts(await healthyCluster(spec), 'w1', ({ binaries: { [TUNING]: _, ...binaries } }) => ({
          binaries,
          deletedBinaries: [TUNING],
        })),
      );
    expect(await titles(short)).toEqual(['install 1 binary (tuning)']);
    expect(await titles(kernel)).toEqual(['install 1 binary (tuning)']);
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
  ['none', [expect.stringContaining("pods keep the kernel's TCP timeouts")]],
])('validate says what a fast failover with cni %j does not get', (cni, messages) => {
  const { warnings } = parseSpec(`${renderClusterYaml()}  networking:\n    cni: ${cni}\n  applicationFailover: fast\n`);
  expect(warnings.filter(({ path }) => path === 'spec.networking.cni').map(({ message }) => message)).toEqual(messages);
});
