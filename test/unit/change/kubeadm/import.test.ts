import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { describeDifference, differencesOf } from '../../../../src/change/kubeadm/compare.ts';
import type { NodeChanges, Survey } from '../../../../src/change/kubeadm/comparison.ts';
import type { Json, KubeadmConfig } from '../../../../src/change/kubeadm/config.ts';
import { compareObjects, type Objects } from '../../../../src/change/kubeadm/differences.ts';
import type { NodeState } from '../../../../src/change/kubeadm/render.ts';
import { correctSettings, patchesFor, withCommonChanges } from '../../../../src/change/kubeadm/settings.ts';

const FLAGS = ['--bind-address=127.0.0.1', '--enable-admission-plugins=NodeRestriction'];
const CONFIG: KubeadmConfig = { cluster: { apiVersion: 'v1beta4', kubernetesVersion: 'v1.37.3' }, kubelet: {} };
const ENCRYPTION = '--encryption-provider-config=/etc/enc/enc.yaml';
const MOUNT = { name: 'enc', mountPath: '/etc/enc', readOnly: true };
const VOLUME = { name: 'enc', hostPath: { path: '/srv/enc', type: 'Directory' } };

function server(flags: readonly string[] = FLAGS, container: Json = {}, spec: Json = {}): Objects {
  const resources = { requests: { cpu: '250m' } };
  const main = { name: 'kube-apiserver', image: 'registry.k8s.io/kube-apiserver:v1.37.3', resources };
  const containers = [{ ...main, command: ['kube-apiserver', ...flags], ...container }];
  return { 'kube-apiserver': { metadata: { name: 'kube-apiserver' }, spec: { containers, ...spec } } };
}

function on(number: number, running: Objects, kubeadm: Objects = server()): NodeChanges {
  const host = { name: `cp${number}`, address: `10.0.0.${number}` };
  const node = { host, running, isControlPlane: true } as NodeState;
  return { node, changes: compareObjects(running, kubeadm), rendered: kubeadm };
}

const lines = (...found: readonly NodeChanges[]) => differencesOf(found).map(describeDifference);
const kubelet = (settings: Json): Objects => ({ kubeletconfiguration: settings });

describe('the comparison with kubeadm', () => {
  it.each<[string, Objects]>([
    ['the order of flags', server([...FLAGS].reverse())],
    ['a flag in two words, and in args', server([FLAGS[1] ?? ''], { args: ['--bind-address', '127.0.0.1'] })],
    ['another spelling of an amount', server(FLAGS, { resources: { requests: { cpu: 0.25 } } })],
    ['values that Kubernetes omits', server(FLAGS, { tty: false, env: [] }, { hostPID: false, nodeSelector: null })],
    ['the tag that an upgrade changes', server(FLAGS, { image: 'registry.k8s.io/kube-apiserver:v1.36.3' })],
  ])('ignores %s', (_, running) => {
    expect(lines(on(1, running))).toEqual([]);
  });

  it.each<[Objects, string]>([
    [server([...FLAGS, ENCRYPTION]), '--encryption-provider-config is /etc/enc/enc.yaml; kubeadm would drop it'],
    [server(FLAGS.slice(1)), '--bind-address is not set; kubeadm would write 127.0.0.1'],
    [server([...FLAGS, '--oidc-client-secret=hunter2']), '--oidc-client-secret is (hidden); kubeadm would drop it'],
    [
      server(FLAGS, { securityContext: { runAsUser: 0 } }),
      'securityContext is { runAsUser: 0 }; kubeadm would drop it',
    ],
    [
      server(FLAGS, { image: 'corp:5000/api:v1.37.3' }),
      'image is corp:5000/api; kubeadm would write registry.k8s.io/kube-apiserver',
    ],
  ])('finds difference %#', (running, text) => {
    expect(lines(on(1, running), on(2, running), on(3, server()))).toEqual([`kube-apiserver on cp1, cp2: ${text}`]);
  });

  it("takes the kubelet's 0 for a setting, and kubeadm's zeroes for none", () => {
    const running = kubelet({ eventRecordQPS: 0, syncFrequency: '1m' });
    const written = kubelet({ syncFrequency: '1m0s', fileCheckFrequency: '0s', logging: { verbosity: 0 } });
    expect(lines(on(1, running, written))).toEqual(['kubelet on cp1: eventRecordQPS is 0; kubeadm would drop it']);
  });

  it("ignores CoreDNS's replicas and restarts", () => {
    const dns = (replicas: number, annotations: Json): Objects => ({
      corednsdeployment: { spec: { replicas, template: { metadata: { annotations }, spec: { containers: [] } } } },
    });
    expect(lines(on(1, dns(5, { 'kubectl.kubernetes.io/restartedAt': 'now' }), dns(2, {})))).toEqual([]);
  });
});

describe('the import', () => {
  const encrypted = server([...FLAGS, ENCRYPTION], { volumeMounts: [MOUNT] }, { volumes: [VOLUME] });
  const shared = (...found: readonly NodeChanges[]) => withCommonChanges(CONFIG, found, true).cluster.apiServer ?? {};
  const patches = ({ changes }: NodeChanges) => patchesFor(changes).map(({ path, content }) => [path, parse(content)]);

  it('puts into kubeadm-config what all control planes have', () => {
    expect(shared(on(1, encrypted), on(2, encrypted))).toEqual({
      extraArgs: [{ name: 'encryption-provider-config', value: '/etc/enc/enc.yaml' }],
      extraVolumes: [{ ...MOUNT, hostPath: '/srv/enc', pathType: 'Directory' }],
    });
  });

  it.each<[string, readonly NodeChanges[]]>([
    ['what only one has', [on(1, encrypted), on(2, server())]],
    ["the only control plane's address", [on(1, server(['--bind-address=10.0.0.1', FLAGS[1] ?? '']))]],
    ['a password', [on(1, server(FLAGS, { env: [{ name: 'HTTPS_PROXY', value: 'http://me:secret@proxy' }] }))]],
  ])('keeps out of kubeadm-config %s', (_, found) => {
    expect(shared(...found)).toEqual({});
  });

  it('changes kubelet-config only if every node was read', () => {
    const found = [on(1, kubelet({ maxPods: 200 }), kubelet({}))];
    expect([true, false].map((hasAll) => withCommonChanges(CONFIG, found, hasAll).kubelet)).toEqual([
      { maxPods: 200 },
      {},
    ]);
  });

  it('writes patches that do not depend on positions', () => {
    const written = server(FLAGS, { env: [{ name: 'OLD', value: '1' }] });
    const containers = [{ name: 'kube-apiserver', env: [{ name: 'OLD', $patch: 'delete' }], volumeMounts: [MOUNT] }];
    expect(patches(on(1, encrypted, written))).toEqual([
      [
        '/etc/kubernetes/patches/kube-apiserver_quorate+json.yaml',
        [{ op: 'add', path: '/spec/containers/0/command/-', value: ENCRYPTION }],
      ],
      ['/etc/kubernetes/patches/kube-apiserver_quorate+strategic.yaml', { spec: { containers, volumes: [VOLUME] } }],
    ]);
  });

  it('patches no image, and no flag whose values would add up', () => {
    const running = server([FLAGS[0] ?? '', '--enable-admission-plugins=AlwaysPullImages'], {
      image: 'corp/api:v1.37.3',
    });
    expect(patches(on(1, running))).toEqual([]);
  });

  it("corrects the version, absent add-ons and one machine's address in kubeadm-config", () => {
    const extraArgs = [
      { name: 'advertise-address', value: '10.0.0.1' },
      { name: 'bind-address', value: '10.0.0.10' },
    ];
    const cluster = { ...CONFIG.cluster, kubernetesVersion: 'v1.37.0', apiServer: { extraArgs } };
    const survey = { config: { ...CONFIG, cluster }, nodes: [on(1, server()).node], coreDns: {}, hasProxy: false };
    expect(correctSettings(survey as unknown as Survey).config.cluster).toMatchObject({
      kubernetesVersion: 'v1.37.3',
      proxy: { disabled: true },
      apiServer: { extraArgs: extraArgs.slice(1) },
    });
  });
});
