// What a rehearsal learns from real binaries. It needs no machine.
import { beforeAll, beforeEach, expect, it } from 'vitest';
import { type KubeletFiles, NoAnswer, type Setting } from '../../src/backup/ask-components.ts';
import { componentBinary } from '../../src/backup/programs.ts';
import { type RehearsalSite, siteOnThisHost } from '../../src/backup/rehearsal-site.ts';
import { checkSettings, type Instance } from '../../src/backup/upgrade-settings.ts';
import { silentContext } from '../../src/core/context.ts';
import type { LayoutComponentName } from '../../src/node/facts/layout.ts';
import { kubeletConfiguration } from '../../src/node/kubelet/kubelet.ts';
import { makeSpec } from '../helpers/spec/spec.ts';
import { makeFacts } from '../unit/node/helpers.ts';
import { OLD_VERSIONS, programPath, pullSoftware, VERSIONS } from './support/software.ts';

const [OLD, NEW] = [OLD_VERSIONS[31], VERSIONS[0]];
const HEAD = 'apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n';
const ctx = silentContext();
let site: RehearsalSite;

beforeAll(async () => {
  for (const version of [OLD, NEW]) await pullSoftware(version);
});
beforeEach(async () => {
  site = await siteOnThisHost(ctx);
  return () => site.remove();
});

async function ask(version: string, name: LayoutComponentName, ...instances: readonly Instance[]): Promise<string> {
  const spec = makeSpec({ overrides: { kubernetesVersion: version } });
  const path = await (name === 'etcd' ? programPath(name, version) : componentBinary(ctx, spec, name, undefined));
  const cautions: string[] = [];
  return [...(await checkSettings(ctx, name, { site, path }, instances, cautions)), ...cautions].join('\n');
}

const withFiles = (files: KubeletFiles): Instance => ({ machine: 'w1', settings: [], files });

it.each([
  [OLD, 'kube-controller-manager', 'volume-host-cidr-denylist'],
  [OLD, 'kubelet', 'keep-terminated-pod-volumes'],
  [NEW, 'kubelet', 'pod-infra-container-image'],
  [NEW, 'kube-apiserver', 'cloud-provider'],
  [NEW, 'etcd', 'experimental-compaction-batch-limit'],
] as const)('%s %s refuses --%s, and no other flag', async (version, name, flag) => {
  const settings = [flag, 'tls-min-version'].map((one): Setting => [one, 'x']);
  expect(await ask(version, name, { machine: 'cp1', settings })).toBe(`unknown flag --${flag} (cp1)`);
});

it.each(['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kubelet'] as const)(
  '%s judges the gates of each machine',
  async (name) => {
    const files = name === 'kubelet' ? { dropIns: [] } : undefined;
    const on = (machine: string, gates: string): Instance => ({ machine, settings: [['feature-gates', gates]], files });
    const machines = [on('a', 'RotateKubeletServerCertificate=true'), on('b', 'RemoveSelfLink=false')];
    expect(await ask(NEW, name, ...machines)).toMatch(/^.*unrecognized feature gate: RemoveSelfLink \(b\)$/);
  },
);

it.each(
  [OLD, NEW].flatMap((version) => [
    [version, 'maxPods: 77', /^$/] as const,
    [version, 'logging: { format: json }', /^$/] as const,
    [version, 'featureGates: { SeccompDefault: true }', /unrecognized feature gate: SeccompDefault \(w1\)$/] as const,
    [version, 'imageGCHighThresholdPercent: 400', /^imageGCHighThresholdPercent .* inclusive \(w1\)$/] as const,
    [version, 'maxPods: many', /cannot unmarshal string/] as const,
    [version, 'cgroupDrivers: systemd', /^the new kubelet ignores the field cgroupDrivers \(w1\)$/] as const,
  ]),
)('the kubelet of %s judges %s', async (version, line, verdict) => {
  expect(await ask(version, 'kubelet', withFiles({ config: HEAD + line, dropIns: [] }))).toMatch(verdict);
});

it.each([
  [NEW, 'UserNamespacesPodSecurityStandards=true', 'unrecognized feature gate'],
  [OLD, 'ControlPlaneKubeletLocalMode=true', 'unrecognized feature gate'],
  [OLD, 'AppArmor=false', 'locked to true'],
])('the API server of %s refuses %s', async (version, gates, why) => {
  expect(await ask(version, 'kube-apiserver', { machine: 'cp1', settings: [['feature-gates', gates]] })).toContain(why);
});

it('a flag may complete the file of a kubelet', async () => {
  const node = withFiles({ config: `${HEAD}enforceNodeAllocatable: [kube-reserved]`, dropIns: [] });
  expect(await ask(NEW, 'kubelet', node)).toContain('kubeReservedCgroup');
  expect(await ask(NEW, 'kubelet', { ...node, settings: [['kube-reserved-cgroup', '/kube']] })).toBe('');
});

it('the kubelet reads drop-ins', async () => {
  const dropIns = [`${HEAD}memorySwap: { swapBehavior: UnlimitedSwap }`];
  expect(await ask(NEW, 'kubelet', withFiles({ config: HEAD, dropIns }))).toContain('UnlimitedSwap');
});

it('the kubelet accepts the files of a built cluster', async () => {
  const spec = makeSpec({ overrides: { kubernetesVersion: NEW } });
  const files = spec.machines.map((machine) => JSON.stringify(kubeletConfiguration(spec, machine, makeFacts())));
  expect(await ask(NEW, 'kubelet', ...files.map((config) => withFiles({ config, dropIns: [] })))).toBe('');
});

it('nothing passes without an answer', async () => {
  await expect(ask(NEW, 'kubelet', { machine: 'w1' })).rejects.toThrow('its settings on w1 could not be read');
  for (const path of ['true', 'false'])
    await expect(checkSettings(ctx, 'kubelet', { site, path }, [], [])).rejects.toThrow(NoAnswer);
});
