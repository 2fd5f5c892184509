// What people write into the settings of components, and the fix that they are shown.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { QuorateError } from '../../../../src/core/errors.ts';
import { parseSpec, specWithVersion } from '../../../../src/spec/load.ts';
import type { SpecProblem } from '../../../../src/spec/problem.ts';

function fileWith(settings: string, version = 'v1.36.3'): string {
  return `apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: demo }
spec:
  kubernetesVersion: ${version}
  controlPlaneEndpoint: 10.88.0.10
  machines:
    - { name: cp1, role: control-plane, local: {} }
    - { name: cp2, role: control-plane, local: {} }
    - { name: cp3, role: control-plane, local: {} }
    - { name: w1, role: worker, local: {} }
${settings.replace(/^/gm, '  ')}
`;
}

function problemsOf(settings: string, version?: string): readonly SpecProblem[] {
  try {
    return parseSpec(fileWith(settings, version)).warnings;
  } catch (error) {
    if (error instanceof QuorateError) return error.data.problems as readonly SpecProblem[];
    throw error;
  }
}

/** [what is written, part of the message, the fix] */
const MISTAKES: readonly (readonly [string, string, string])[] = [
  [
    'apiServer: { extraArgs: { evnt-ttl: 2h } }',
    'kube-apiserver v1.36 has no flag --evnt-ttl',
    'did you mean event-ttl?',
  ],
  [
    'apiServer: { extraArgs: { --event-ttl: 2h } }',
    'has no flag ----event-ttl',
    'write it without dashes: event-ttl: 2h',
  ],
  [
    'apiServer:\n  extraArgs:\n    - name: event-ttl\n      value: 2h',
    'spec.apiServer.extraArgs must be a map, not a list',
    'write: extraArgs: { event-ttl: 2h }',
  ],
  [
    'apiServer: { extraArgs: [event-ttl=2h, profiling=true] }',
    'spec.apiServer.extraArgs must be a map, not a list',
    'write: extraArgs: { event-ttl: 2h, profiling: "true" }',
  ],
  [
    'apiServer: { extraArgs: { event-ttl: 2 hours } }',
    'must be a duration such as 30s or 1h30m, not "2 hours"',
    'write: event-ttl: 2h',
  ],
  ['apiServer: { extraArgs: { audit-log-maxage: 90d } }', 'must be a whole number', 'write a whole number'],
  [
    'apiServer: { extraArgs: { service-cluster-ip-range: 10.96.0.0/12 } }',
    'networking.serviceSubnet sets this value',
    'write networking: { serviceSubnet: 10.96.0.0/12 }',
  ],
  [
    'apiServer: { extraArgs: { node-monitor-grace-period: 40s } }',
    'has no flag --node-monitor-grace-period',
    'it is a flag of kube-controller-manager: move it to spec.controllerManager.extraArgs',
  ],
  ['apiServer: { extraArgs: { max-pods: 200 } }', 'has no flag --max-pods', 'write kubelet: { maxPods: 200 }'],
  [
    'apiServer: { extraArgs: { oidc-issuer-url: https://id.example.com, oidc-client-id: k8s, oidc-username-claim: email } }',
    'reads OIDC providers from its AuthenticationConfiguration',
    'write in apiServer: authentication: { jwt: [ { issuer: { url: https://id.example.com, audiences: [ k8s ] }, claimMappings: { username: { claim: email, prefix: "" } } } ] }',
  ],
  [
    'apiServer: { extraArgs: { audit-webhook-config-file: /etc/audit/webhook.yaml } }',
    'kube-apiserver cannot use /etc/audit/webhook.yaml: no volume contains the file',
    'add to apiServer: extraVolumes: [ { name: extra, hostPath: /etc/audit, mountPath: /etc/audit, readOnly: true } ]',
  ],
  [
    'apiServer: { extraArgs: { authorization-mode: RBAC } }',
    'authorization-mode lacks Node',
    'write: authorization-mode: Node,RBAC',
  ],
  [
    'apiServer: { extraArgs: { service-account-issuer: https://tokens.example.com } }',
    'API servers would reject the current tokens of pods',
    'write: service-account-issuer: [ https://tokens.example.com, https://kubernetes.default.svc.cluster.local ]',
  ],
  [
    'apiServer: { extraArgs: { enable-admission-plugins: [PodNodeSelecter] } }',
    'admission plugin PodNodeSelecter does not exist in v1.36',
    'did you mean PodNodeSelector?',
  ],
  ['apiServer: { certSANs: [api.example.com] }', 'spec.apiServer.certSANs is not a field', 'move it to spec.certSANs'],
  [
    'apiServer: { authentication: { jwt: [{ issuer: { url: https://a.example.com, audiences: [a] }, claimMappings: { username: { claim: email } } }] } }',
    'username needs a prefix',
    'add, for example: prefix: "oidc:", or for none: prefix: ""',
  ],
  [
    'apiServer: { auditPolicy: { rules: [{ level: metadata }] } }',
    'must be one of Metadata, None',
    'did you mean the value Metadata?',
  ],
  [
    'controllerManager: { extraArgs: { pod-eviction-timeout: 2m } }',
    'has no flag --pod-eviction-timeout',
    'write apiServer: { extraArgs: { default-unreachable-toleration-seconds: 120, default-not-ready-toleration-seconds: 120 } }',
  ],
  [
    'controllerManager: { extraArgs: { leader-elect-lease-duration: 5s } }',
    'leader-elect-lease-duration must be set together with',
    'write all of them, for example: leader-elect-lease-duration: 15s, leader-elect-renew-deadline: 10s and leader-elect-retry-period: 2s',
  ],
  ['etcd: { extraArgs: { unsafe-no-fsync: true } }', 'loses acknowledged writes', 'remove it; use faster disks'],
  ['etcd: { extraArgs: { data-dir: /srv/etcd } }', 'quorate sets --data-dir of etcd itself', 'remove it'],
  ['kubelet: { max-pods: 200 }', 'KubeletConfiguration v1.36 has no field max-pods', 'did you mean maxPods?'],
  ['kubelet: { maxPods: "200" }', 'spec.kubelet.maxPods must be a whole number, not "200"', 'write: maxPods: 200'],
  [
    'kubelet: { extraArgs: { max-pods: 200 } }',
    'KubeletConfiguration v1.36 has no field extraArgs',
    'write its fields here: kubelet: { maxPods: 200 }',
  ],
  ['kubelet: { systemReserved: { cpu: 1 } }', 'cpu must be text, not the number 1', 'write: cpu: "1"'],
  ['kubelet: { cgroupDriver: cgroupfs }', 'the kubelet and containerd must use the same driver', 'remove it'],
  ['kubelet: { imageMinimumGCAge: 1d }', 'must be a duration', 'write: imageMinimumGCAge: 24h'],
  ['kubeProxy: { mode: ipvs }', 'spec.kubeProxy.mode must be nftables', 'leave mode out'],
  ['featureGates: { MemoryQos: true }', 'Kubernetes v1.36 has no feature gate MemoryQos', 'did you mean MemoryQoS?'],
  ['featureGates: { NodeSwap: false }', 'feature gate NodeSwap is always on in v1.36', 'remove it'],
  ['featureGates: { PodsAPI: "yes" }', 'spec.featureGates.PodsAPI must be true or false', 'write: PodsAPI: true'],
  [
    'scheduler: { extraArgs: { config: /etc/scheduler.yaml } }',
    'scheduler.configuration holds this configuration',
    'write scheduler: { configuration: { profiles: … } }',
  ],
  [
    'scheduler: { configuration: { profiles: [{ schedulername: x }] } }',
    'KubeSchedulerProfile v1.36 has no field schedulername',
    'did you mean schedulerName?',
  ],
  [
    'scheduler: { configuration: { profiles: [{ pluginConfig: [{ name: NodeResourcesFit, args: { scoringStrategy: { type: MostAllocate } } }] }] } }',
    'must be one of LeastAllocated, MostAllocated, RequestedToCapacityRatio',
    'did you mean the value MostAllocated?',
  ],
];

describe('a mistake in the settings of components', () => {
  it.each(MISTAKES)('%s', (settings, message, fix) => {
    const problems = problemsOf(settings);
    expect(problems.map((problem) => problem.fix)).toEqual([fix]);
    expect(problems[0]?.message).toContain(message);
    expect(problems[0]?.kind).toBe('invalid');
    expect(problems[0]?.line).toBeGreaterThan(11);
  });
});

describe('docs/guides/settings.md', () => {
  const text = readFileSync(join(import.meta.dirname, '../../../../docs/guides/settings.md'), 'utf8');
  const examples = [...text.matchAll(/```yaml\n([\s\S]*?)```/g)].map(([, example = '']) => example.trim());

  it.each(examples)('has a valid example: %s', (example) => {
    const file = parse(fileWith('')) as { spec: { machines: { name: string }[] } };
    const { machines = [], ...settings } = parse(example) as { machines?: { name: string }[] };
    const named = (name: string) => machines.find((machine) => machine.name === name);
    const added = machines.filter(({ name }) => !file.spec.machines.some((machine) => machine.name === name));
    const all = [...file.spec.machines.map((machine) => ({ ...machine, ...named(machine.name) })), ...added];
    const text = JSON.stringify({ ...file, spec: { ...file.spec, ...settings, machines: all } });
    expect(parseSpec(text).warnings).toEqual([]);
  });
});

it('settings that another version lacks are refused before an upgrade to it', async () => {
  const { spec } = parseSpec(fileWith('featureGates: { GangScheduling: true }\nkubelet: { maxPods: 90 }'));
  await expect(specWithVersion(spec, 'v1.35.4')).resolves.toMatchObject({ kubernetesVersion: 'v1.35.4' });
  const refused = specWithVersion(spec, 'v1.37.2');
  await expect(refused).rejects.toThrow('feature gate GangScheduling was removed in v1.37, and the cluster has v1.37');
});
