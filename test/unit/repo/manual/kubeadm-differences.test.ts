// The page of differences from kubeadm has the values that the cluster of `quorate init` gets.
import { basename } from 'node:path';
import { expect, it } from 'vitest';
import { addonGroups } from '../../../../src/node/addons/index.ts';
import { containerdConfig, containerdUnit } from '../../../../src/node/containerd/containerd.ts';
import { authenticationConfig } from '../../../../src/node/control-plane/api-server-config.ts';
import { apiServerExtraFlags } from '../../../../src/node/control-plane/kube-apiserver.ts';
import { controllerManagerExtraFlags } from '../../../../src/node/control-plane/leader-elected.ts';
import { kubeletConfiguration } from '../../../../src/node/kubelet/kubelet.ts';
import { nodeLabels, nodeTaints } from '../../../../src/node/kubelet/node-labels.ts';
import { PROBES } from '../../../../src/node/network/lost-nodes/lost-nodes.ts';
import { demoSpec } from '../../../../src/spec/init.ts';
import { NODE_EXPORTER_PORT } from '../../../../src/spec/network/ports.ts';
import { nodeLossOf } from '../../../../src/spec/settings/node-timings.ts';
import { controlPlanes, type Taint } from '../../../../src/spec/types.ts';
import { page, section, yamlBlocks } from '../../../helpers/manual/pages.ts';
import { makeFacts } from '../../node/helpers.ts';

interface Kubelet {
  readonly seccompDefault: boolean;
  readonly serverTLSBootstrap: boolean;
  readonly podPidsLimit: number;
  readonly crashLoopBackOff: { readonly maxContainerRestartPeriod: string };
  readonly shutdownGracePeriodByPodPriority: readonly { readonly shutdownGracePeriodSeconds: number }[];
}

const differences = page('docs/reference/differences-from-kubeadm.md');
const spec = demoSpec({ driver: 'ssh' });
const plane = controlPlanes(spec)[0] ?? expect.fail();
const facts = makeFacts({ nofileHard: 2 ** 30 });
const kubelet = kubeletConfiguration(spec, plane, facts) as Kubelet;
const flags = apiServerExtraFlags(spec);
const addons = JSON.stringify(addonGroups(spec, { caCertificate: '' }));
const { graceSeconds, tolerationSeconds } = nodeLossOf(spec);
const [, softFiles, hardFiles] = /LimitNOFILE=(\d+):(\d+)/.exec(containerdUnit(facts)) ?? [];
const labels = spec.machines.flatMap((machine) => Object.entries(nodeLabels(machine)));
const roles = labels.filter(([key]) => key.startsWith('node-role.'));
const shutdown = kubelet.shutdownGracePeriodByPodPriority.map((group) => `${group.shutdownGracePeriodSeconds} s`);

const figure = (value: unknown): string => Number(value).toLocaleString('en');
const code = (...values: readonly unknown[]): string => [...new Set(values)].map((one) => `\`${one}\``).join(', ');

/** The column "quorate". */
function ours(topic: string): string {
  const row = differences.text.split('\n').find((line) => line.startsWith(`| ${topic} |`));
  return row?.split(' | ')[2] ?? expect.fail(`the page has no row "${topic}"`);
}

it.each([
  ['Pod Security', code(spec.security?.podSecurity?.enforce)],
  ['service account token', flags['service-account-extend-token-expiration'] === 'false' ? 'an hour' : 'a year'],
  ['seccomp', kubelet.seccompDefault ? 'RuntimeDefault' : 'Unconfined'],
  ['processes and threads', `${figure(kubelet.podPidsLimit)} for each pod`],
  ['open files', `${figure(softFiles)}, which a program can raise to ${figure(hardFiles)};`],
  ['role labels', `${code(...roles.map(([key]) => basename(key)))}, with the value ${code(roles[0]?.[1])}`],
  ['a dead node', `after ${graceSeconds} s, evicted ${tolerationSeconds} s later`],
  ['several dead nodes', `${controllerManagerExtraFlags(spec)['node-eviction-rate']} evicted a second`],
  ['graceful node shutdown', `${shutdown.join(', ')} for`],
  ['restart backoff', `up to ${kubelet.crashLoopBackOff.maxContainerRestartPeriod.replace('s', ' s')}`],
  ["kubelet's serving certificate", kubelet.serverTLSBootstrap ? "the cluster's CA" : 'self-signed'],
  ["containerd's configuration", code(/^imports = \['(.*)'\]/m.exec(containerdConfig(spec, facts))?.[1])],
  ['systemd units', `port ${NODE_EXPORTER_PORT}`],
  ['kube-proxy', code(/KubeProxyConfiguration.*?mode: (\w+)/.exec(addons)?.[1])],
  ['DNS', addons.includes('"coredns-node"') ? 'one on each node' : 'two CoreDNS pods'],
  ['connections to a dead node', `for ${PROBES.MISSES_FOR_PODS} s`],
  ['HTTP/2 connections', `1 in ${figure(1 / Number(flags['goaway-chance']))} requests`],
])('%s: %s', (topic, value) => {
  expect(ours(topic)).toContain(value);
});

it('lists all taints, admission plugins and anonymous paths', () => {
  expect(ours('control plane taints')).toBe(code(...nodeTaints(plane).map(({ key, effect }) => `${key}:${effect}`)));
  const plugins = String(flags['enable-admission-plugins']).split(',');
  const added = plugins.filter((name) => !['NodeRestriction', 'PodSecurity'].includes(name));
  expect(ours('admission plugins')).toBe(`also ${code(...added)}`);
  const { anonymous } = authenticationConfig(spec) as { anonymous: { conditions: readonly { path: string }[] } };
  const named = ours('anonymous requests').match(/[\w-]+(?=`)/g);
  expect(named).toEqual(anonymous.conditions.map(({ path }) => basename(path)));
});

it("the manual's tolerations and selector bring a pod to the control planes", () => {
  const [daemonSet, selector] = yamlBlocks(section(differences, 'DaemonSets on control planes'));
  const values = yamlBlocks(page('docs/guides/monitoring.md')).at(-1)?.toJS()['prometheus-node-exporter'];
  for (const { tolerations } of [daemonSet?.toJS(), values] as { tolerations: readonly Partial<Taint>[] }[]) {
    const isTolerated = (taint: Taint) =>
      tolerations.some(({ key = taint.key, effect = taint.effect }) => key === taint.key && effect === taint.effect);
    expect(nodeTaints(plane).filter((taint) => !isTolerated(taint))).toEqual([]);
  }
  expect(nodeLabels(plane)).toMatchObject(selector?.toJS().nodeSelector);
});
